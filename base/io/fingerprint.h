// Compares files below /etc and /usr between nodes. A fingerprint reads "CHECKSUM:PATH ...", and is public.
// It is valid UTF-8, so that the owner's copy in the database equals the fingerprint of the same files.
// No function enters another mount, which could hang.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast {

// Only names a file with restricted access.
std::string fingerprint_of_public_files(const std::vector<std::string>& paths);
// Covers up to 200 files and directories. Files that only some users can read get a short checksum.
Result<std::string> fingerprint_of_files(std::vector<std::string> paths);

// Describes how two fingerprints differ, or returns an empty string. Ignores the file `except`, and the
// copies that editors and package managers leave behind.
std::string fingerprint_difference(const std::string& owners, const std::string& here,
                                   const std::string& except = {});
// The same for the ConfigFiles of a group, with a hint. An empty `owners` is unknown, and so equal.
std::string config_files_problem(const std::string& owners, const std::string& here,
                                 const std::string& group);

}  // namespace holdfast
