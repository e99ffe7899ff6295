// Sends LUN resets through the kernel, for all processes of a node in turn. See
// docs/internals/protocols/reservations.md, "A reset that waits".
#pragma once

#include <functional>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::scsi {

// Resets the disk that is open as `fd`, and returns 0 or an errno. Returns ETIMEDOUT if the caller stopped
// waiting after `limit`. Some host adapters cannot be interrupted, so the call can take longer.
int send_kernel_reset(int fd, Duration limit);

// Returns true if the kernel disk `device` belongs to Linux' own target. Sends no command.
bool is_on_linux_target(const std::string& device);
// The same, if the kernel also has an iSCSI session to that target.
bool is_on_linux_iscsi_target(const std::string& device);

// `driver` is the proc_name of a SCSI host.
bool is_driver_without_reset(const std::string& driver);

// The resets of one disk. Not thread-safe.
class KernelReset {
 public:
  // The kernel reports a collision, a broken session and a missing reset all as EIO.
  enum class Support : uint8_t { absent, unknown, certain };
  struct Options {
    std::string device;        // for messages
    std::string turn_file;     // shared by all disks of one SCSI host, and created if it is missing
    std::string success_file;  // of this LUN; created when a reset succeeds
    bool goes_first = false;   // takes its turn before the disks without this flag
    Support support = Support::unknown;
    std::function<int(Duration limit)> send;  // like send_kernel_reset()
  };
  explicit KernelReset(Options options) : options_(std::move(options)) {}

  // Waits at most `limit` for the turn, and then at most `limit` for the reset. The errors are those of
  // Lun::lun_reset().
  Status run(Duration limit);
  // Call this before each command that changes the LUN. Earlier resets prove nothing about later commands.
  void forget_earlier_resets() { credit_ = 0; }

 private:
  Status explain(int error) const;
  Support support() const;

  const Options options_;
  // The resets of this disk that were answered or abandoned since the last change or the last success.
  int64_t credit_ = 0;
};

}  // namespace holdfast::scsi
