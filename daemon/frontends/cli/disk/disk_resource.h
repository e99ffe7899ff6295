// Finds the resource of a disk.
#pragma once

#include <string>

#include "frontends/cli/common/actions.h"
#include "iscsi/probe/probe.h"

namespace holdfast::cli {

// Asks the local holdfastd. The result has no name if no resource uses the disk.
Result<api::ResourceStatus> resource_of_disk(const std::string& socket, const std::string& device,
                                             const scsi::ProbeReport& disk);

}  // namespace holdfast::cli
