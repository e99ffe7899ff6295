// Detects times that were probably meant in another unit. "PendingTimeout=30" is 30 ms, so the resource would
// fail at once.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/configuration/configuration.h"
#include "model/properties/property.h"
#include "proto/api.pb.h"

namespace holdfast::cli {

// Of what is typed: it is refused. Without a type of the resource a parameter is known by its name: every
// type that has it must find the value too short.
std::optional<Error> check_time_unit(core::Scope scope, const std::string& type,
                                     const std::vector<api::Property>& properties);
// Of a file that may be older than this rule: it is taken, with a remark for each.
std::vector<std::string> time_unit_warnings(const core::Configuration& configuration);

}  // namespace holdfast::cli
