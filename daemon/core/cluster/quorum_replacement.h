// QuorumReplacement: the quorum moves to another LUN while the cluster runs (`holdfast quorum replace`).
//
// `cluster:QuorumReplaceBy` names the device. The locker reserves it, copies the files of resources, holds
// new updates for a moment, and writes the newest state. Then one write to the old superblock decides
// (QuorumManager::hand_over). Before that write only the old LUN counts, after it only the new one; a locker
// that dies on either side leaves the rest to the next, which begins anew or finds it done.
// docs/protocols/quorum.md, "Another LUN". Pure.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/checkpoint/checkpoint_manager.h"
#include "core/failover/placement/failover_host.h"
#include "core/quorum/quorum_manager.h"
#include "core/update/update_manager.h"

namespace holdfast::core {

class QuorumReplacement {
 public:
  struct Parts {
    FailoverHost& host;
    LunLane& lane;       // of the quorum LUN
    LunLane& successor;  // of the one that is to be it
    QuorumManager& quorum;
    UpdateManager& updates;
    CheckpointManager& checkpoints;
  };
  // `configured`: what people call the device that the node is configured with.
  QuorumReplacement(Parts parts, std::string cluster_id, std::string configured)
      : parts_(parts), cluster_id_(std::move(cluster_id)), configured_(std::move(configured)) {}

  void on_time(Instant now);
  void on_view() { ++life_; }  // what was under way is nobody's
  Instant next_deadline() const { return wake_at_; }
  // Files of resources wait until the new LUN is there.
  bool holds_files() const { return holds_files_; }

 private:
  Task<void> job(std::string device, uint64_t life);
  Task<Status> replace(std::string device, uint64_t life);
  Task<Status> look(const disk::Superblock& now);
  Task<Status> take(ReservationKey own);
  Task<Status> copy_files(uint64_t life);
  Task<Status> settle(uint64_t life);
  Task<Status> write(uint64_t offset_bytes, std::string data);
  Task<Status> write_superblock(const disk::Superblock& superblock);
  Task<Result<ReservationKey>> holder();
  Task<Status> simple(LunOp::Kind kind, ReservationKey own = {}, ReservationKey other = {});
  const std::string& present_device() const;
  Status still_due(uint64_t life) const;
  void finish(const std::string& device, const std::string& problem);

  Parts parts_;
  std::string cluster_id_, configured_;
  uint64_t life_ = 1;
  bool running_ = false, holds_files_ = false, proposing_ = false;
  std::map<uint64_t, uint32_t> copied_;  // files by place, with their checksums
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
