// The verbs as a part of the manual page (packaging/holdfast.8.in).
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace holdfast::cli {

// In the language of man(7): every verb with what it takes, its options and its examples.
std::string manual_of_verbs(const CLI::App& app);

}  // namespace holdfast::cli
