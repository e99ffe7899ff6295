// Protects a read-modify-write of the configuration. A command lists the values from which the client derived
// it, and holdfastd refuses the command if one of them has changed.
#pragma once

#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Makes `command` depend on one value of `read`, or on its absence.
void expect_value(const Tree& read, const std::string& key, std::string_view name, api::Command* command);
// Makes `command` depend on each value of `read` that it replaces, and on the type of its resource.
void expect_replaced_values(const Tree& read, api::Command* command);

// Fails with `conflict` if an expected value has changed. The error contains no value, which may be secret.
Status check_expected(const Tree& tree, const api::Command& command);

}  // namespace holdfast::core
