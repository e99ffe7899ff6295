// The text of `holdfast status`.
#pragma once

#include <iosfwd>
#include <string>

#include "model/health/health.h"

namespace holdfast::cli {

// Returns one line that names the cause and the affected services.
std::string problem_line(const core::HealthProblem& problem);
// `verbose` adds the epoch, and the warnings that follow from another problem.
void print_status(std::ostream& out, const api::Status& status, bool verbose);

}  // namespace holdfast::cli
