// The private properties of a resource, as its plug-in gets them.
#pragma once

#include <string>

#include "model/database/tree.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

void add_parameter(const char* name, const std::string& value, monitor::Order* order);
void add_parameters(const Tree& tree, const std::string& resource, monitor::Order* order);
// Adds FirstStart=1 for a physical-disk that no node has reported online yet.
void add_first_start(const Tree& tree, const std::string& resource, monitor::Order* order);

}  // namespace holdfast::core
