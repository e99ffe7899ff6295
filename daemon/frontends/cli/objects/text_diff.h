// What differs between two texts, as `diff -u` shows it.
#pragma once

#include <string>

namespace holdfast::cli {

// The parts that differ, each below its "@@ … @@" and with three lines around it. "": they are the same.
std::string text_diff(const std::string& before, const std::string& after);

}  // namespace holdfast::cli
