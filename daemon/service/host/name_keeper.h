// NameKeeper: names that no network-name stands for any more do not stay behind. When a name was changed, got
// other addresses or was deleted, the node that had its group takes the old records from the name server, and
// every node corrects its hosts file. Nothing here blocks.
#pragma once

#include <asio/io_context.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "model/database/tree.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/registration.h"
#include "service/certificates/renewal.h"

namespace holdfast {

class NameKeeper {
 public:
  // `propose` must not run the core within the call.
  NameKeeper(asio::io_context& io, const std::string& state_dir, Propose propose)
      : hosts_list_(names::hosts_list_path(state_dir)), propose_(std::move(propose)), worker_("names", io) {}

  // True while look() must be called even if the database does not change.
  bool has_work(const core::Tree& tree) const;
  // An update was committed while this node is in the cluster; `tree` has it already.
  void follow(const std::vector<core::ChangeNotice>& notices, const core::Tree& tree, NodeId self,
              NodeSet members);
  // From time to time, while this node knows the whole database.
  void look(const core::Tree& tree, NodeId self, NodeSet members);

 private:
  struct Former {
    names::Registration what;  // of one address, which no resource has under this name any more
    NodeId owner;              // of the group
  };
  struct Names;
  static Names read(const core::Tree& tree);
  void correct_hosts(const Names& now);
  void store_withdrawals();
  void try_withdrawal(const std::string& id, const std::vector<std::string>& entry, const Names& now);
  void forget(const std::string& id);

  std::string hosts_list_;
  bool looked_ = false;  // into all hosts_files_
  std::map<std::string, names::Registration>
      registered_;  // by resource, when hosts files were looked at last
  std::vector<Former> former_;
  std::set<std::string> hosts_files_ = {"/etc/hosts"};
  std::map<std::string, Instant> retry_at_;  // by withdrawal
  int running_ = 0;
  Propose propose_;
  Background worker_;
};

}  // namespace holdfast
