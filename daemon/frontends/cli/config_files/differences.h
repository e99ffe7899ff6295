// Compares the ConfigFiles of two nodes, and finds the changes that need --force.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "frontends/cli/config_files/local_files.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "model/properties/ip_text.h"

namespace holdfast::cli::config_files {

using Addresses = std::set<core::objects::IpBytes>;

struct Difference {
  FileChange change;   // from the target to the source; its text has no secrets
  std::string danger;  // why the change needs --force, or empty
};

// `source_addresses` are the addresses that only the source has.
Result<std::vector<Difference>> differences(const Snapshot& source, const Snapshot& target,
                                            const Addresses& source_addresses);

}  // namespace holdfast::cli::config_files
