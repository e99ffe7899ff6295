// ImmediateLun: what the core orders of its quorum LUN, done at once on a LogicalUnit by the product's own
// code. For unit tests and fuzzers of the core, which need no time.
#pragma once

#include <map>
#include <string>

#include "model/lun/layout.h"
#include "service/quorum_disk/lun_executor.h"
#include "simulation/logical_unit.h"

namespace holdfast::sim {

// Of a LUN that node 1 has formatted for cluster "c1": it says where things are.
disk::Superblock formatted_superblock(uint64_t lun_bytes);

class ImmediateLun {
 public:
  explicit ImmediateLun(uint64_t bytes, bool preempt_and_abort = false);
  ImmediateLun(const ImmediateLun&) = delete;
  ImmediateLun& operator=(const ImmediateLun&) = delete;

  // A new nexus begins with an `open`, and the one before stays registered: a dead twin.
  core::LunResult execute(Nexus nexus, const core::LunOp& op);
  bool reachable = true;

  // Somebody else does it.
  void register_for(Nexus nexus, ReservationKey key);
  void reserve_for(Nexus nexus, ReservationKey key);
  void forget_reservations() { unit_.restart(nullptr); }
  // Something else of this nexus takes what the unit has to tell.
  void take_attentions(Nexus nexus);

  ReservationKey holder() const { return unit_.holder_key(); }
  void write_superblock(const disk::Superblock& superblock);  // both copies
  std::string read(uint64_t offset_bytes, uint64_t size) const { return unit_.peek(offset_bytes, size); }
  std::string read_all() const { return read(0, unit_.bytes()); }
  void write(uint64_t offset_bytes, std::string_view data) { unit_.poke(offset_bytes, data); }
  uint64_t bytes() const { return unit_.bytes(); }

 private:
  std::unique_ptr<scsi::Lun> connect(Nexus nexus);

  LogicalUnit unit_;
  std::map<Nexus, LunExecutor> executors_;
};

}  // namespace holdfast::sim
