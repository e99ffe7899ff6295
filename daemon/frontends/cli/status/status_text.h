// The text of `holdfast status`.
#pragma once

#include <iosfwd>
#include <string>

#include "model/health/health.h"

namespace holdfast::cli {

// Returns one line that names the cause and the affected services. A critical problem leaves out the services
// that it only makes less safe.
std::string problem_line(const core::Health& health, const core::HealthProblem& problem);
// `verbose` adds the epoch, and the warnings that follow from another problem.
void print_status(std::ostream& out, const api::Status& status, bool verbose);

}  // namespace holdfast::cli
