// Reads the stored versions of checkpointed files.
#pragma once
#include <string>
#include "holdfast/client.h"
#include "model/lun/store.h"

namespace holdfast::ops {

// Reads the archive of a version from the quorum LUN. Only administrators may do this.
Result<std::string> read_version(client::Client& client, const std::string& resource, uint64_t version);
// Number 0 selects the newest version. Returns not_found if the version is not stored.
Result<core::FileVersion> find_version(const core::Tree& tree, const std::string& resource, uint64_t number);

}  // namespace holdfast::ops
