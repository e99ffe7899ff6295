// Checks the disks that a user names in a command against the disks of all nodes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

enum class DiskAccess { read, write };  // `write` includes a reservation, a reset and a release.

// True for a suffix of a WWN, unless it is also a local name such as the multipath alias "db1".
bool is_disk_suffix(const std::string& name);
// Replaces a suffix with the identity of its disk, and leaves other names unchanged. Returns an exit code.
// With DiskAccess::write, a suffix needs a terminal and excludes --yes. The function then shows the disk, and
// the caller must ask for confirmation.
int expand_disk_suffix(Context& context, DiskAccess access, std::string* name);
enum class DiskRole { data, quorum };
// Returns each Device and witness in the commands, with its WWN normalized where possible.
std::multimap<std::string, DiskRole> disks_named_in(const std::vector<api::Command>& commands);
// Warns of each Device in the commands that no node sees.
void warn_of_absent_disks(Context& context, const std::vector<api::Command>& commands);
// Adds a next step to an error about a disk or witness, unless it has one.
Error with_disk_hint(Error error, const std::string& device);

}  // namespace holdfast::ops
