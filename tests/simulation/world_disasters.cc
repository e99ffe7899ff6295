// What an array or an administrator does to the quorum LUN while the cluster is down.
#include "model/configuration/rebuild.h"
#include "model/lun/lineage.h"
#include "model/lun/store.h"
#include "simulation/immediate_lun.h"
#include "simulation/world.h"

namespace holdfast::sim {

std::map<uint64_t, std::string> World::written_parts(const LogicalUnit& lun) {
  constexpr uint64_t size = 65536;
  std::map<uint64_t, std::string> parts;
  for (uint64_t offset = 0; offset < lun.bytes(); offset += size)
    if (lun.medium().blank_end(offset, size) < size) parts[offset] = lun.peek(offset, size);
  return parts;
}

void World::restore_snapshot(Quorum& quorum) {
  quorum.target->restart(Target::Memory::kept, false);
  LogicalUnit& lun = quorum.target->lun;
  for (const auto& [offset, data] : written_parts(lun))
    lun.poke(offset,
             quorum.snapshot.contains(offset) ? quorum.snapshot[offset] : std::string(data.size(), '\0'));
  quorum.watch = {};
}

void World::snapshot_quorum() {
  snapshot_of_ = target("quorum") == quorum_.target.get() ? &quorum_ : &second_quorum_;
  snapshot_of_->snapshot = written_parts(snapshot_of_->target->lun);
}

void World::roll_back_quorum() {
  if (snapshot_of_ == nullptr || snapshot_of_->target.get() != target("quorum")) return;
  say("> the array rolls the quorum LUN back");
  restore_snapshot(*snapshot_of_);
  checker_.restart_history();
}

void World::rebuild_quorum(const disk::Checkpoint* backup, const std::string& device) {
  const auto age = [&](int id) {
    const auto& stored = service(id).stored_replica();
    const auto state = stored ? core::state_of_replica(*stored) : wire::ReplicaState();
    return std::pair(state.quorum_created_ms(), state.sequence());
  };
  int node = 1;
  for (int id = 2; id <= nodes(); ++id)
    if (age(id) > age(node)) node = id;
  const disk::Checkpoint* replica = service(node).stored_replica().get();
  if (replica == nullptr) return;
  std::vector<std::string> notes;
  auto state = core::with_current_members(backup != nullptr ? *backup : *replica, replica,
                                          NodeId{static_cast<uint64_t>(node)}, /*force=*/true, &notes);
  core::Tree tree;
  if (!state || !tree.load(state->tree())) return;
  say("> quorum rebuild on " + device + " as of update " + std::to_string(state->sequence()));

  Quorum& quorum = device == "/dev/first" ? quorum_ : second_quorum_;
  LogicalUnit& lun = quorum.target->lun;
  quorum.target->restart(Target::Memory::forgotten, false);
  quorum.target->remember(true);
  quorum.watch = {};
  // The epoch ignores the replicas, as it must for the replica of a node that is off.
  disk::Superblock superblock = formatted_superblock(lun.bytes());
  superblock.set_epoch(state->last_epoch() + 1);
  superblock.set_configured_nodes(core::node_ids(tree).bits());
  superblock.set_orderly_shutdown(true);
  superblock.set_rebuilt(true);
  superblock.set_created_wall_ms(static_cast<uint64_t>(time_.now().ns / 1000));
  superblock.set_log_id(random_.next());
  const Sequence now{state->sequence()};
  core::prepare_rebuilt_database(superblock, superblock.created_wall_ms(), now, &tree);
  std::vector<std::string> gone;
  const auto never = [](const auto&...) { return false; };
  core::relocate_versions(core::file_region(superblock, lun.bytes()), never, never, now, &tree, &gone);
  state->set_last_epoch(superblock.epoch());
  *state->mutable_tree() = tree.to_proto();
  for (const uint64_t offset :
       {core::disk_heartbeat_offset_bytes, core::checkpoint_offset_bytes + core::checkpoint_slot_bytes})
    lun.poke(offset, std::string(core::block_bytes, '\0'));
  lun.poke(core::checkpoint_offset_bytes,
           core::encode_checkpoint(core::first_checkpoint(*state, superblock.epoch())));
  for (int copy = 0; copy < 2; ++copy)
    lun.poke(copy * core::block_bytes, core::encode_superblock(superblock, copy));
  for (int id = 1; id <= nodes(); ++id) service(id).configure_quorum_device(device);

  discarded_.clear();
  std::erase_if(acked_, [&](const auto& update) {
    return !tree.exists(update.first) && discarded_.insert(update.first).second;
  });
  told_.clear();
  snapshot_of_ = nullptr;
  checker_.restart_history();
}

}  // namespace holdfast::sim
