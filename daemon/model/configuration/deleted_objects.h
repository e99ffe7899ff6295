// Some records outside a group or resource refer to it by name. They must not apply to a new object that gets
// the name of a deleted object.
#pragma once

#include <map>
#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

// Returns the key of the newest eviction for each node name. Its `WasIn` has one entry "POSITION PROPERTY
// KEY" for each owner list that named the node.
std::map<std::string, std::string> last_evictions(const Tree& tree);

// This key exists if the object at `key` was deleted after a change that awaits confirmation.
inline std::string deleted_before_undo(const std::string& key) {
  return "unconfirmed/" + key;
}

// Extends `transaction`, so that the evictions, the network names and the pending undo forget the objects
// that it deletes.
void forget_deleted_objects(const Tree& tree, Transaction* transaction);

// The DNS records that holdfastd must withdraw. Each is the Published list of a network name with one address, and Record, Owner and Since.
inline constexpr const char* dns_withdrawals = "cluster/DnsWithdrawals";

// Adds the records of each address in `published`. `owner` tries first, if it is a member.
void add_dns_withdrawals(std::vector<std::string> published, NodeId owner, uint64_t wall_ms, Edit* edit);

}  // namespace holdfast::core
