// QuorumWatch: judges every write that lands on the quorum LUN. Superblocks follow each other with rising
// epochs, and everything else comes from the very life of the node that the newest superblock names (I2: what
// was acknowledged is not overwritten by somebody who lost the quorum).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "simulation/logical_unit.h"

namespace holdfast::sim {

class QuorumWatch {
 public:
  // "" = it is legal.
  std::string landed(const LogicalUnit::Write& write);
  // How a write is signed: by which life of which node.
  static std::string signature(int node, uint64_t incarnation);
  // Accepts the next write of `node`, also if the node has lost the quorum.
  void excuse_next_write(int node) { excused_.insert(node); }

 private:
  std::set<int> excused_;
  uint64_t epoch_ = 1;
  std::optional<uint64_t> created_wall_ms_;  // of the newest superblock
  uint64_t witness_id_ = 0, promised_ = 0;
  std::string owner_;  // signature; "" = nobody since the LUN was formatted
};

}  // namespace holdfast::sim
