// Carries the locks of NFS version 3 over to the next owner: who has any is kept on the file system that they
// are for, and whoever takes it over tells those clients, which then ask for their locks again.
#pragma once

#include <memory>
#include <string>
#include <thread>

#include "base/time/time.h"
#include "grace.h"
#include "lock_holders.h"
#include "sdk/host.h"

namespace holdfast::nfs {

class LockKeeper {
 public:
  // `file` lies on that file system; `id` is part of names, and of this resource alone.
  LockKeeper(sdk::Host host, std::string file, std::string id);
  ~LockKeeper();  // quickly; the file stays as it is
  LockKeeper(const LockKeeper&) = delete;
  LockKeeper& operator=(const LockKeeper&) = delete;

  // Clients had locks when the last owner ended.
  bool has_to_tell() const { return !earlier_.clients.empty() && !earlier_.servers.empty(); }
  // From now on. `grace`: for the locks of before; none: they are lost, and clients are told all the same.
  void start(std::unique_ptr<Grace> grace);

 private:
  void run();
  void keep(const LockHolders& holders);
  void tell(const std::string& server);
  bool goes_on();

  sdk::Host host_;
  const std::string file_, folder_;
  const LockHolders earlier_;
  int stop_fd_;
  std::thread thread_;
  // The thread's.
  std::unique_ptr<Grace> grace_;
  LockHolders kept_;
  bool warned_ = false;
};

}  // namespace holdfast::nfs
