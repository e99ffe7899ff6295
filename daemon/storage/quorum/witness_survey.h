// Finds and overwrites the witnesses of a cluster without holdfastd.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "config/node_config.h"
#include "iscsi/scsi/lun.h"
#include "proto/disk.pb.h"

namespace holdfast {

struct FoundWitness {
  std::string device;  // without a login
  NodeConfig config;   // has this witness as its quorum device
  // The error is `foreign` if the device answers, but has no superblock of this cluster.
  Result<disk::Superblock> superblock;
  bool alive = false;  // a quorum owner writes to it
};

// Reads the configured devices, and the witnesses that their newest superblock names. Returns nothing if the
// configuration has only one device. Takes at least a second.
std::vector<FoundWitness> find_witnesses(const NodeConfig& config);
// A node that has missed `quorum set` or `quorum replace` lists only its old device. Adds the devices to
// which that device leads. A single successor becomes the quorum device.
void add_unlisted_witnesses(NodeConfig* config);
// Returns an empty superblock if none was read.
disk::Superblock newest_superblock(const std::vector<FoundWitness>& witnesses);
// Fails with `busy` if any witness is alive.
Status check_no_live_owner(const std::vector<FoundWitness>& witnesses);

// Returns the name of the quorum device without its login, as other nodes may know it.
std::string public_device_name(const NodeConfig& config);
// Opens the quorum device in a session that does not disturb holdfastd.
Result<std::unique_ptr<scsi::Lun>> open_beside_service(const NodeConfig& config);
// Takes the reservation from a dead owner of `epoch`, writes `bytes` at offset 0, and clears all
// registrations.
Status overwrite_start(scsi::Lun& lun, const NodeConfig& config, uint64_t epoch, const std::string& bytes);
// Replaces both superblocks of `witness` with a redirect to the quorum `rebuilt` on `device`. Does nothing if
// the witness is that quorum.
Status redirect_witness(const FoundWitness& witness, disk::Superblock rebuilt, const std::string& device);

}  // namespace holdfast
