// The quorum LUN with its paths, and the LUN that replaces it during `holdfast quorum replace`.
#pragma once
#include <memory>
#include "config/node_config.h"
#include "core/cluster/event.h"
#include "service/quorum_disk/path_watch.h"
#include "service/quorum_disk/quorum_disk.h"

namespace holdfast {

class QuorumDisks {
 public:
  // The quorum device must be valid for make_quorum_lun().
  // `report` is called on other threads, and not after the destructor.
  QuorumDisks(const NodeConfig& config, const std::function<void(core::Event)>& report);
  void execute(const core::LunOp& op) {
    (op.slot == core::successor_slot ? successor_ : current_).execute(op);
  }

 private:
  const std::shared_ptr<scsi::PathBoard> paths_ = std::make_shared<scsi::PathBoard>();
  const std::shared_ptr<PendingWrites> pending_ = std::make_shared<PendingWrites>();
  QuorumDisk current_, successor_;
  PathWatch watch_;
};

}  // namespace holdfast
