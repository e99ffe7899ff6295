// The administrator's part in a world with NVMe disks.
#include <algorithm>

#include "iscsi/nvme/keys.h"
#include "model/state/disks.h"
#include "model/state/group_state.h"
#include "simulation/world.h"

namespace holdfast::sim {
namespace {

// Long enough for the nodes to solve by themselves what they can.
constexpr Duration administrator_delay = Duration::seconds(35);

}  // namespace

bool World::confirm_if_idle(Target& target) {
  const ReservationKey holder = target.lun.holder_key();
  if (!target.lun.kind().is_nvme() || holder.is_none() || !target.lun.flying().empty()) return false;
  const bool quorum = is_quorum(target);
  say("> holdfast disk reserve");
  target.lun.give_away();
  target.lun.reserve_idle(quorum ? ReservationKey::make(holder.tag(), 0, NodeId{1})
                                 : nvme::with_writes(holder, nvme::Writes::none),
                          scsi::ReservationType::write_exclusive);
  return true;
}

void World::confirm_stuck_disks() {
  const auto watch = [this](Target& target, bool is_stuck) {
    auto& [key, since] = stuck_since_[&target];
    if (!is_stuck || key != target.lun.holder_key()) {
      key = target.lun.holder_key();
      since = time_.now();
    }
    if (time_.now() - since > administrator_delay) confirm_if_idle(target);
  };
  const auto is_online = [this](const Target* disk) {
    if (any_member() == 0) return false;
    const core::Tree& tree = service(any_member()).core()->tree();
    return std::ranges::any_of(tree.children("resources"), [&](const std::string& name) {
      const std::string device = core::disk_of(tree, name);
      return device.starts_with("naa.600") && target(device.substr(device.size() - 1)) == disk &&
             core::resource_state(tree, name) == core::ResourceState::online;
    });
  };
  for (auto& disk : disks_) {
    // Without a second host id, a node that is the only possible owner cannot take its own disk back.
    bool is_unused = healed_ && disk->lun.kind().nvme == TargetKind::Nvme::fixed_host_ids;
    for (int id = 1; id <= nodes(); ++id) is_unused = is_unused && !machine(id).mounted(*disk);
    const nvme::Writes writes = nvme::writes_in_flight(disk->lun.holder_key());
    watch(*disk, writes == nvme::Writes::unknown ||
                     (writes == nvme::Writes::of_holder && is_unused && !is_online(&*disk)));
  }
  const auto is_awaited = [this](const Quorum* quorum) {
    return wisest() == nullptr ||
           std::ranges::any_of(wisest()->tree().get("cluster", core::cluster::FailedWitnesses),
                               [&](const auto& device) { return quorum_named(device) == quorum; });
  };
  // A node may be stuck at the former quorum LUN, which leads it to the present one.
  for (const Quorum* quorum : quorums_)
    watch(*quorum->target,
          nvme::writes_in_flight(quorum->target->lun.holder_key()) == nvme::Writes::unknown ||
              (config_.kind.nvme == TargetKind::Nvme::fixed_host_ids && is_awaited(quorum)));
}

// A node may be paused between its check of the reservation and its write. With a fixed host id, nothing stops
// that write after the target has lost its reservations. See "Limits" in docs/internals/protocols/nvme.md.
void World::excuse_checked_writes(const Target& restarted) {
  if (restarted.lun.kind().nvme != TargetKind::Nvme::fixed_host_ids) return;
  for (Quorum* quorum : quorums_)
    for (int node = 1; node <= nodes(); ++node)
      if (quorum->target.get() == &restarted && (machine(node).paused() || service(node).stopped()))
        quorum->watch.excuse_next_write(node);
}

}  // namespace holdfast::sim
