// What may follow in a line that is being typed, for the completion of shells
// (packaging/holdfast.bash-completion).
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"

namespace holdfast::cli {

constexpr char complete_option[] = "--complete";  // the first word, then the line as far as it was typed

// Prints one word a line, as it is: the shell has to quote it. `words`: those before the cursor; the last one
// is still being typed, and may be empty. Nothing: a file is meant, or something that only the user knows.
int complete(const CLI::App& app, const Context& context, std::vector<std::string> words);

}  // namespace holdfast::cli
