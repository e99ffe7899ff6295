// Moves the quorum to another LUN while the cluster runs. See docs/internals/protocols/quorum.md, "Another
// LUN".
//
// `cluster:QuorumReplaceBy` names the device. The locker reserves it, copies the checkpointed files, pauses
// updates, and writes the newest state. One write to the old superblock then commits the move
// (QuorumManager::hand_over). If the locker dies, its successor either starts again or finds the move
// complete.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/checkpoint/checkpoint_manager.h"
#include "core/cluster/new_quorum_device.h"
#include "core/failover/placement/failover_host.h"
#include "core/quorum/quorum_manager.h"
#include "core/update/update_manager.h"

namespace holdfast::core {

class QuorumReplacement {
 public:
  struct Parts {
    FailoverHost& host;
    LunQueue& lane;       // For the current LUN.
    LunQueue& successor;  // For the new LUN.
    QuorumManager& quorum;
    UpdateManager& updates;
    CheckpointManager& checkpoints;
  };
  // `configured` is the device name in holdfast.toml.
  QuorumReplacement(Parts parts, std::string configured)
      : parts_(parts), device_(parts.successor), configured_(std::move(configured)) {}

  void on_time(Instant now);
  void on_view() { ++life_; }  // Cancels the job in progress.
  Instant next_deadline() const { return wake_at_; }
  // True while captures must wait for the new LUN.
  bool holds_files() const { return holds_files_; }

 private:
  Task<void> job(std::string device, uint64_t life);
  Task<Status> replace(std::string device, uint64_t life);
  Task<Status> copy_files(uint64_t life);
  Task<Status> settle(uint64_t life);
  const std::string& present_device() const;
  Status still_due(uint64_t life) const;
  void finish(const std::string& device, const std::string& problem);

  Parts parts_;
  NewQuorumDevice device_;
  std::string configured_;
  uint64_t life_ = 1;
  bool running_ = false, holds_files_ = false, proposing_ = false;
  std::map<uint64_t, uint32_t> copied_;  // The checksums of the copied files, by offset.
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
