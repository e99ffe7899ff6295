#include "simulation/quorum_watch.h"

#include "model/lun/layout.h"

namespace holdfast::sim {

std::string QuorumWatch::signature(int node, uint64_t incarnation) {
  return std::to_string(node) + " " + std::to_string(incarnation);
}

std::string QuorumWatch::landed(const LogicalUnit::Write& write) {
  const std::string who = "node " + write.by.substr(0, write.by.find(' '));
  const bool is_excused = excused_.erase(std::atoi(write.by.c_str())) != 0;
  if (write.offset_bytes >= core::disk_heartbeat_offset_bytes) {
    if (write.by == owner_ || is_excused) return "";
    return "I2: " + who + " wrote at " + std::to_string(write.offset_bytes) + " of the quorum LUN, which " +
           (owner_.empty() ? "none" : "node " + owner_.substr(0, owner_.find(' '))) + " owns";
  }
  if (write.size < core::block_bytes) return "";  // torn
  auto superblock = core::decode_superblock(write.data->data());
  if (!superblock) return "";  // it went astray
  // Whether or not a write of the last owner happens to be in flight: few histories have one just then.
  if (write.unfenced) return "I2: " + who + " wrote a superblock before the earlier writes were aborted";
  if (superblock->ballot() > 0) {  // Among witnesses, the promise takes the place of the epoch (W2).
    if (superblock->witness_id() == witness_id_ && superblock->promised() < promised_)
      return fmt::format("I1: {} wrote ballot {} after a promise for {}", who, superblock->promised(),
                         promised_);
    witness_id_ = superblock->witness_id();
    promised_ = superblock->promised();
    owner_ = superblock->ballot() == promised_ ? write.by : "";
    return "";
  }
  // A rebuild on another LUN takes its epoch from a replica, and so may use the last epoch of this LUN again.
  const bool continues =
      write.by == owner_ || superblock->created_wall_ms() > created_wall_ms_.value_or(UINT64_MAX);
  if (superblock->epoch() < epoch_ || (superblock->epoch() == epoch_ && !continues))
    return "I1: " + who + " wrote the superblock of epoch " + std::to_string(superblock->epoch()) +
           " after that of epoch " + std::to_string(epoch_);
  epoch_ = superblock->epoch();
  created_wall_ms_ = superblock->created_wall_ms();
  owner_ = write.by;
  return "";
}

}  // namespace holdfast::sim
