// The holdfast command: parses a command line, calls an operation and prints its result.
#pragma once
#include "holdfast/api_json.h"
#include "ops/session/context.h"

namespace holdfast::cli {

using namespace ops;
using client::to_json;

// Parses and runs a command. `arguments` excludes the program name.
int run_cli(std::vector<std::string> arguments, Context& context);

}  // namespace holdfast::cli
