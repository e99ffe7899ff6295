// Limits on transactions that clients write themselves, as `holdfast db set` and `db import` do.
#pragma once

#include "model/database/tree.h"

namespace holdfast::core {

// True if only the cluster may write the value, or create and delete the key if `name` is empty.
bool is_runtime_state(std::string_view key, std::string_view name);
// True if the key belongs to an instance of a parallel group, which the scheduler copies from the definition.
bool is_instance_key(const Tree& tree, std::string_view key);

// Refuses a transaction that writes runtime state, or that removes or regroups a resource that may be
// running. Otherwise adds the bookkeeping that the equivalent commands do. `after` is the result of the
// transaction.
Status protect_runtime_state(const Tree& before, const Tree& after, Transaction* transaction);

}  // namespace holdfast::core
