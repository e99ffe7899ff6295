// Follows the database to find the virtual IPs of this node that use tickle ACKs. It makes no system call.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"
#include "netaddr/address.h"

namespace holdfast {

inline constexpr uint64_t tickle_level = 4;  // the functional level, and the protocol version

struct ServedAddress {
  netaddr::Address address;
  std::string group, resource;
  uint64_t generation = 0;
  bool is_ready = false;  // the group has finished starting
  bool operator==(const ServedAddress&) const = default;
};

class ServedAddresses {
 public:
  struct Changes {
    std::vector<ServedAddress> released;  // another group may already serve the address
    std::vector<ServedAddress> served;    // new or changed
  };

  explicit ServedAddresses(NodeId self) : self_(self) {}

  // `tree` already contains the update.
  void follow(const std::vector<core::ChangeNotice>& notices, const core::Tree& tree);
  void on_tree_replaced() { are_all_dirty_ = true; }
  // Reads only groups that have changed. Call it often, because one call reads a limited number.
  Changes take_changes(const core::Tree& tree);

 private:
  std::vector<ServedAddress> read(const core::Tree& tree, const std::string& group) const;

  const NodeId self_;
  std::map<std::string, std::vector<ServedAddress>> by_group_;
  std::set<std::string> dirty_groups_;
  bool are_all_dirty_ = true;
};

}  // namespace holdfast
