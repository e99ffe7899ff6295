// The configuration of a cluster as a file that people write: TOML or JSON, with the tables cluster, types,
// groups and resources. docs/reference/configuration.md.
#pragma once

#include <string>

#include "frontends/cli/common/cli.h"
#include "model/configuration/configuration.h"
#include "ops/session/output.h"

namespace holdfast::cli {

std::string to_toml(const core::Configuration& configuration);
Json to_json(const core::Configuration& configuration);
// Either of the two; `file` is for messages. invalid_argument says where and what.
Result<core::Configuration> parse_configuration(const std::string& text, const std::string& file);

}  // namespace holdfast::cli
