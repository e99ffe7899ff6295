// Prints the answer of `holdfast why`, which `holdfast watch` also shows.
#pragma once

#include <iosfwd>

#include "proto/api.pb.h"

namespace holdfast::cli {

void print_why(std::ostream& out, const api::Explanation& why, const api::Status& status, bool verbose);

}  // namespace holdfast::cli
