// The configuration of a cluster as a file that people write: TOML or JSON, with the tables cluster, types,
// groups and resources. docs/reference/configuration.md.
#pragma once

#include <string>

#include "model/configuration/configuration.h"
#include "ops/input/document.h"
#include "ops/session/context.h"
#include "ops/session/output.h"

namespace holdfast::ops {

std::string to_toml(const core::Configuration& configuration);
Json to_json(const core::Configuration& configuration);
// Either of the two; `file` is for messages. invalid_argument says where and what.
Result<core::Configuration> parse_configuration(const std::string& text, const std::string& file);
Result<core::Configuration> read_configuration(const DocumentValue& root, const std::string& file);

}  // namespace holdfast::ops
