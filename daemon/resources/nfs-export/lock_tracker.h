// Carries NFS locks over to the next owner. The list of clients is stored on the exported file
// system, and the next owner asks them to reclaim their locks.
#pragma once

#include <memory>
#include <string>
#include <thread>

#include "base/time/time.h"
#include "grace.h"
#include "lock_holders.h"
#include "sdk/host.h"

namespace holdfast::nfs {

class LockTracker {
 public:
  // `file` is on that file system. `id` is unique to the resource, and is used in file names.
  // `v4_database` is the directory of nfsdcld, or empty to ignore the clients of version 4.
  LockTracker(sdk::Host host, std::string file, std::string id, std::string v4_database);
  ~LockTracker();  // Returns quickly, and leaves the file unchanged.
  LockTracker(const LockTracker&) = delete;
  LockTracker& operator=(const LockTracker&) = delete;

  // Returns true if clients had locks on the previous owner.
  bool has_to_tell() const { return !earlier_.clients.empty() && !earlier_.servers.empty(); }
  // Returns true if the previous owner had clients of version 4.
  bool has_v4_clients() const {
    return !v4_database_.empty() && !earlier_.v4_clients.empty() && !earlier_.scope.empty();
  }
  const LockHolders& earlier() const { return earlier_; }
  // Without `grace`, the earlier locks are lost, but the clients are still notified.
  void start(std::unique_ptr<Grace> grace);

 private:
  void run();
  void keep(const LockHolders& holders);
  void add_v4_clients(LockHolders* holders);
  void tell(const std::string& server);
  bool continues();

  sdk::Host host_;
  const std::string file_, folder_, v4_database_;
  const LockHolders earlier_;
  int stop_fd_;
  std::thread thread_;
  // The thread's.
  std::unique_ptr<Grace> grace_;
  LockHolders kept_;
  bool warned_ = false;
  bool v4_unreadable_ = false;
};

}  // namespace holdfast::nfs
