// Creates the Lun object for a device name, a disk identity or an iscsi:// URL.
#pragma once
#include <memory>
#include <string>

#include "config/node_config.h"
#include "iscsi/scsi/lun.h"
#include "iscsi/scsi/paths_lun.h"

namespace holdfast {

// A closed LUN, by what people call it. An iSCSI LUN has a path for each of its portals, a disk of the kernel
// all that lead to its identity. `session`: differs between those that one node has at the same time.
Result<std::unique_ptr<scsi::Lun>> make_unit_lun(
    const std::string& device, const std::string& initiator_name, uint32_t session,
    std::shared_ptr<scsi::PathBoard> board = std::make_shared<scsi::PathBoard>());
// The one of the configuration: such a LUN, or a local file (one node only).
Result<std::unique_ptr<scsi::Lun>> make_quorum_lun(
    const NodeConfig::Quorum& quorum, uint32_t session = 1,
    std::shared_ptr<scsi::PathBoard> board = std::make_shared<scsi::PathBoard>());

}  // namespace holdfast
