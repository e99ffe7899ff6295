// `holdfast cluster check --disk`: the nodes try on a disk that nobody uses what a takeover does.
#pragma once

#include <string>
#include <vector>

#include "check/cluster/check_node.h"

namespace holdfast::ops {

// `disk`: as people name it here. Each node has each part once: it holds the disk and loses it, and takes it
// from another one. A disk that is in use or holds data is only read, and the report says so.
Status exercise_disk(const Context& context, const std::vector<CheckedNode>& nodes, const std::string& disk,
                     CheckReport* report);

// What became of one node's part.
struct DiskPart {
  std::string node;
  Result<api::Exercise> answer;
};
void judge_exercise(const std::string& disk, const DiskPart& held, const DiskPart& taken,
                    CheckReport* report);
// What each node says of the disk before anybody touches it. False: somebody said something against it.
bool judge_spare_disk(const std::string& disk, const std::vector<DiskPart>& looks, CheckReport* report);

}  // namespace holdfast::ops
