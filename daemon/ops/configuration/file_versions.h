// Reads the stored versions of checkpointed files.
#pragma once
#include <string>
#include "holdfast/client.h"
#include "model/lun/store.h"

namespace holdfast::ops {

// The archive of a version that `tree` names, from the quorum LUN; for administrators.
Result<std::string> read_version(client::Client& client, const std::string& resource, uint64_t version);
// 0: the newest. not_found: it is not kept, or there is none.
Result<core::FileVersion> find_version(const core::Tree& tree, const std::string& resource, uint64_t number);

}  // namespace holdfast::ops
