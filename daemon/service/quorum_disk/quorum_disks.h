// The sessions to the quorum LUN and to the other witnesses. Each slot has its own thread.
#pragma once
#include <array>
#include <atomic>
#include <memory>
#include "config/node_config.h"
#include "core/cluster/event.h"
#include "service/quorum_disk/path_watch.h"
#include "service/quorum_disk/quorum_disk.h"
#include "witness/client/names.h"

namespace holdfast {

class QuorumDisks {
 public:
  // The quorum device must be valid for make_quorum_lun().
  // `report` is called on other threads, and not after the destructor.
  QuorumDisks(const NodeConfig& config, std::shared_ptr<const witness::Peers> peers,
              const std::function<void(core::Event)>& report);
  ~QuorumDisks();
  QuorumDisks(const QuorumDisks&) = delete;
  QuorumDisks& operator=(const QuorumDisks&) = delete;

  void execute(const core::LunOp& op);
  // Stops watching the paths of the first slot if its device is no longer a witness.
  void on_witnesses_changed(const std::vector<std::string>& devices);

 private:
  QuorumDisk& disk_of(uint8_t slot);

  const NodeConfig config_;
  const std::shared_ptr<const witness::Peers> peers_;
  const std::function<void(core::Event)> report_;
  const std::shared_ptr<scsi::PathBoard> paths_ = std::make_shared<scsi::PathBoard>();  // of the first slot
  const std::shared_ptr<PendingWrites> pending_ = std::make_shared<PendingWrites>();
  std::array<std::unique_ptr<QuorumDisk>, core::slots_max> disks_;
  std::string first_device_ = config_.quorum.device;
  std::shared_ptr<std::atomic<bool>> is_first_removed_ = std::make_shared<std::atomic<bool>>(false);
  PathWatch watch_;
};

// Returns the iSCSI session number. A witness keeps its number after a restart, although its slot may change.
uint32_t session_of(uint8_t slot, const std::string& device);

}  // namespace holdfast
