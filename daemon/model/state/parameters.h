// The private properties of a resource, as its plug-in gets them.
#pragma once

#include <string>

#include "model/database/tree.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

void add_parameters(const Tree& tree, const std::string& resource, monitor::Order* order);

}  // namespace holdfast::core
