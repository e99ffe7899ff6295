// Looking at a quorum device from outside of the service, and wiping it. Looking changes nothing on it.
#pragma once

#include "config/node_config.h"
#include "model/lun/layout.h"

namespace holdfast {

// What is known about a quorum device without touching its content.
struct QuorumContent {
  bool blank = false;
  std::string foreign;                   // "an ext4 file system"; empty when blank or ours
  std::string cluster_id, cluster_name;  // a Holdfast superblock is there
  uint64_t epoch = 0;
  bool alive = false;       // its beacon moves: a cluster lives on it
  bool orderly = false;     // the last view ended on purpose
  std::string reservation;  // "0x… type Write Exclusive", empty: none
  std::vector<std::string> registered_keys;
  std::string device;           // vendor, product, size
  std::string superblock_text;  // for reports
};

Result<QuorumContent> inspect_quorum(const NodeConfig& config);

// What a node would find that forms the cluster from this device, without the help of its replica.
struct QuorumFindings {
  bool files_damaged = false;
  core::HeadView head;
  bool alive = false;                 // its beacon moves: what was read may have changed meanwhile
  bool usable = false;                // all that was acknowledged can be read
  std::vector<std::string> problems;  // what is damaged
  uint64_t checkpoint_sequence = 0, last_sequence = 0, log_used_bytes = 0;
  std::vector<wire::Update> updates;  // behind the checkpoint
  disk::Checkpoint state;             // after these updates, if the device is usable
};
// corrupt: not even a superblock can be read.
Result<QuorumFindings> verify_quorum(const NodeConfig& config);
// Only a device of this cluster whose beacon stands still: takes the reservation, zeroes the first MiB,
// gives all reservations back.
Status wipe_quorum(const NodeConfig& config);

}  // namespace holdfast
