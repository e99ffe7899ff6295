// Creates the Lun object for a device name, a disk identity or an iscsi:// URL.
#pragma once
#include <memory>
#include <string>
#include <vector>

#include "config/node_config.h"
#include "iscsi/nvme/records.h"
#include "iscsi/probe/exercise.h"
#include "iscsi/scsi/lun.h"
#include "iscsi/scsi/paths_lun.h"
#include "witness/client/names.h"

namespace holdfast {

// Returns a LUN that is not open yet. An iSCSI LUN has one path for each portal, and a kernel disk has all
// paths with its identity. `session` must be unique among the concurrent sessions of a node.
Result<std::unique_ptr<scsi::Lun>> make_unit_lun(
    const std::string& device, const std::string& initiator_name, uint32_t session,
    std::shared_ptr<scsi::PathBoard> board = std::make_shared<scsi::PathBoard>());
// Like make_unit_lun(), for the configured quorum device, which may be a local file in a one-node cluster.
// An NVMe namespace on plain TCP gets connections of Holdfast's own if the array admits them. `records` keeps
// that choice. `peers` locates the witnesses on other nodes, and defaults to the stored addresses.
Result<std::unique_ptr<scsi::Lun>> make_quorum_lun(
    const NodeConfig& config, uint32_t session = 1,
    std::shared_ptr<scsi::PathBoard> board = std::make_shared<scsi::PathBoard>(), nvme::Records records = {},
    std::shared_ptr<const witness::Peers> peers = nullptr);

// A separate session for each path of a LUN, and for each portal that NVMe's native multipath hides.
struct AllPaths {
  std::vector<std::unique_ptr<scsi::Lun>> luns;
  std::vector<scsi::ProbePath> paths;         // points into `luns`
  std::vector<scsi::Attachment> attachments;  // in the order of `luns`, without those portals
};
// The first path of the result is open and active. Fails if the LUN has no such path. `limit` applies to each
// path.
Result<AllPaths> open_all_paths(const std::string& device, const std::string& initiator_name,
                                uint32_t session, Duration limit);

}  // namespace holdfast
