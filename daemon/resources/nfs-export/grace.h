// During the grace period, the NFS server grants no new locks, and clients can reclaim their old locks.
#pragma once

#include <functional>
#include <memory>

#include "base/error.h"
#include "base/process/process.h"
#include "kmod/user/grant.h"

namespace holdfast::nfs {

// The period ends when this object is destroyed.
class Grace {
 public:
  using Run = std::function<Result<ProgramOutcome>(const std::vector<std::string>&)>;
  // The kernel module can start a grace period at any time. Without it, an idle server is restarted. Returns
  // `unsupported` if the server has other exports.
  static Result<std::unique_ptr<Grace>> begin(bool serves_others, const Run& run);
  ~Grace();
  Grace(const Grace&) = delete;
  Grace& operator=(const Grace&) = delete;

 private:
  explicit Grace(std::unique_ptr<gates::Grant> module);
  std::unique_ptr<gates::Grant> module_;  // Null if the server's own period is used.
};

// The lock manager (version 3) and the server (version 4) each start with a grace period. After an error,
// clients wait until it expires.
Status end_grace_of_locks();
Status end_grace_of_version_4();

}  // namespace holdfast::nfs
