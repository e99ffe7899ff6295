// Implements `holdfast cluster check --disk`, the fencing test on an unused disk.
#pragma once

#include <string>
#include <vector>

#include "check/cluster/check_node.h"

namespace holdfast::ops {

// `disk` is a local name. Each node once loses the disk and once takes it over. A disk that is in use or has
// data is only read, and the report says so.
Status exercise_disk(const Context& context, const std::vector<CheckedNode>& nodes, const std::string& disk,
                     CheckReport* report);

// The result of one node's role.
struct DiskPart {
  std::string node;
  Result<api::Exercise> answer;
};
void validate_exercise(const std::string& disk, const DiskPart& held, const DiskPart& taken,
                       CheckReport* report);
// Returns false if any node found a reason not to test the disk.
bool validate_spare_disk(const std::string& disk, const std::vector<DiskPart>& looks, CheckReport* report);

}  // namespace holdfast::ops
