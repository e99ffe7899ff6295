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
  // A view was installed, and proposals of before may be lost; or the database was read anew.
  void look_again() { look_ = true, busy_ = false; }
  void evaluate();

 private:
  void replace(const std::string& resource);

  FailoverHost& host_;
  bool look_ = true, busy_ = false;
};

}  // namespace holdfast::core
