// Grace of the NFS server: it gives no new lock, and clients may take up again those that they had.
#pragma once

#include <functional>
#include <memory>

#include "base/error.h"
#include "base/process/process.h"
#include "kmod/user/grant.h"

namespace holdfast::nfs {

// Ends with this object.
class Grace {
 public:
  using Run = std::function<Result<ProgramOutcome>(const std::vector<std::string>&)>;
  // The kernel module begins it at any time. Without one only the start of a server does, so one that serves
  // nobody is started anew. `unsupported`: it serves others, and goes on as it is.
  static Result<std::unique_ptr<Grace>> begin(bool serves_others, const Run& run);
  ~Grace();
  Grace(const Grace&) = delete;
  Grace& operator=(const Grace&) = delete;

 private:
  explicit Grace(std::unique_ptr<gates::Grant> module);
  std::unique_ptr<gates::Grant> module_;  // none: it is the server's own
};

// Of the lock manager, for NFS version 3, and of the server, for version 4: each begins when it starts. An
// error: clients wait until it ends by itself.
Status end_grace_of_locks();
Status end_grace_of_version_4();

}  // namespace holdfast::nfs
