#include "grace.h"

#include <atomic>
#include <cerrno>
#include <fstream>

#include "base/io/read_file.h"

namespace holdfast::nfs {
namespace {

constexpr const char* lock_manager = "/proc/fs/lockd/nlm_end_grace";

std::atomic<int> sharing = 0;  // The exports that use the server's own period.

bool locks_are_in_grace() {
  return read_file(lock_manager).value_or("").starts_with("N");
}

Status end(const char* file) {
  // EBUSY means that the period is over.
  if ((std::ofstream(file) << "Y" << std::flush) || errno == EBUSY || errno == ENOENT) return {};
  return fail(ErrorCode::io, fmt::format("Cannot end the NFS grace period through {}", std::string(file)),
              errno);
}

}  // namespace

Result<std::unique_ptr<Grace>> Grace::begin(bool serves_others, const Run& run) {
  if (auto module = gates::Grant::open(); module && (*module)->begin_nfs_grace()) {
    RETURN_IF_ERROR(end_grace_of_locks());
    return std::unique_ptr<Grace>(new Grace(std::move(*module)));
  }
  // This unit runs once per boot, and ends the grace period if the node has no clients to notify.
  RETURN_IF_ERROR(run({"systemctl", "start", "rpc-statd-notify.service"}).transform([](auto&&) {}));
  if (!locks_are_in_grace() && !serves_others)
    RETURN_IF_ERROR(run({"systemctl", "restart", "nfs-server.service"}).transform([](auto&&) {}));
  if (locks_are_in_grace()) return std::unique_ptr<Grace>(new Grace(nullptr));
  return fail(ErrorCode::unsupported,
              "the NFS server of this node is already running, so clients cannot reclaim their locks", 0,
              "Install the holdfast kernel module, which allows this");
}

Grace::Grace(std::unique_ptr<gates::Grant> module) : module_(std::move(module)) {
  if (!module_) ++sharing;
}

Grace::~Grace() {
  if (!module_ && --sharing == 0) (void)end_grace_of_locks();
}

Status end_grace_of_locks() {
  return end(lock_manager);
}

Status end_grace_of_version_4() {
  return end("/proc/fs/nfsd/v4_end_grace");
}

}  // namespace holdfast::nfs
