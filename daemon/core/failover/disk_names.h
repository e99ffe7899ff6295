#pragma once
#include <string>
#include <vector>

#include "core/failover/placement/failover_host.h"

namespace holdfast::core {

// Replaces device names that an earlier release stored with disk identities. Runs on every node, because
// the quorum owner may run that release.
class DiskNames {
 public:
  explicit DiskNames(FailoverHost& host) : host_(host) {}

  void on_committed(const std::vector<ChangeNotice>& notices);
  // Call after a view change, which can lose proposals, and after reloading the database.
  void look_again() { look_ = true, busy_ = false; }
  void evaluate();

 private:
  void replace(const std::string& resource);

  FailoverHost& host_;
  bool look_ = true, busy_ = false;
};

}  // namespace holdfast::core
