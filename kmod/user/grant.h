// Grant: the service's hold on the kernel's write gates (docs/internals/formats/kernel-module.md). Every gate
// that is made with its token lets writes through as long as it says; when the last copy of its descriptor is
// closed, writes wait.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::gates {

class Grant {
 public:
  // A grant of its own. not_found: the kernel module is not loaded. unsupported: it speaks another version.
  static Result<std::unique_ptr<Grant>> open(const std::string& device = "/dev/holdfast");
  // The grant of an earlier life, by a copy of its descriptor, which is taken over.
  static Result<std::unique_ptr<Grant>> adopt(int fd);
  ~Grant();
  Grant(const Grant&) = delete;
  Grant& operator=(const Grant&) = delete;

  // Writes pass before `open_until`, wait before `close_at`; then the gates are closed, for good, and this
  // fails with `conflict`. Never blocks.
  Status renew(Instant open_until, Instant close_at);
  // The kernel sends this Ethernet frame by itself when it panics, or when it restarts or halts. An empty
  // frame: the slot says nothing any more. May wait for whoever changes a network interface.
  enum class End { panic = 1, restart = 2 };
  static constexpr uint32_t last_gasps_max = 1024;
  Status set_last_gasp(uint32_t slot, End when, int interface, const std::string& frame);
  // Until this grant ends the NFS server gives no new lock, and clients may take up again those that they
  // had.
  Status begin_nfs_grace();
  // Names it in the table of a gate; never 0.
  uint64_t token() const { return token_; }
  // Whether the loaded module is older than 0.3.0, so that its forced close is unsafe.
  bool module_is_outdated() const { return outdated_; }
  // For a process that shall hold the grant too.
  int descriptor() const { return fd_; }

 private:
  Grant(int fd, uint64_t token, bool outdated) : fd_(fd), token_(token), outdated_(outdated) {}
  int fd_;
  uint64_t token_;
  bool outdated_;
};

}  // namespace holdfast::gates
