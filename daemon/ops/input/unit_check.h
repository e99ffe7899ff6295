// Detects times that were probably meant in another unit. "PendingTimeout=30" is 30 ms, so the resource would
// fail at once.
#pragma once

#include <string>
#include <vector>

#include "model/configuration/configuration.h"
#include "model/properties/property.h"
#include "proto/api.pb.h"

namespace holdfast::ops {

// Returns a warning for each short time that was typed without a unit. If `type` is empty, a parameter is
// known only by its name, and every type that has it must find the value too short.
std::vector<std::string> time_unit_warnings(core::Scope scope, const std::string& type,
                                            const std::vector<api::Property>& properties);
// Returns a warning for each short time in a file.
std::vector<std::string> time_unit_warnings(const core::Configuration& configuration);

}  // namespace holdfast::ops
