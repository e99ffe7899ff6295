// Describes the appended updates for a witness that must catch up.
#include "core/update/update_manager.h"
#include "model/properties/fields.h"

namespace holdfast::core {

WitnessLog::Checkpoint UpdateManager::logged_state(uint64_t committed) const {
  disk::Checkpoint state;
  state.set_sequence(committed_.value);
  state.set_last_epoch(committed_epoch_);
  // After forming, the whole log is pending, and may be too large for a checkpoint slot.
  std::optional<Tree> later;
  for (const auto& update : pending_) {
    if (update.sequence() > sent_) break;
    if (update.sequence() > committed) {
      *state.add_pending() = update;
      continue;
    }
    if (!later) later = tree_;
    later->apply(update.transaction(), Sequence{update.sequence()}, Tree::NoticeDetail::nothing);
    state.set_sequence(update.sequence());
    state.set_last_epoch(update.epoch());
  }
  const Tree& tree = later ? *later : tree_;
  return {std::move(state),
          std::make_shared<const std::string>(tree.serialized_as_field(disk::Checkpoint::kTreeFieldNumber))};
}

Lineage UpdateManager::lineage_until(uint64_t sequence) const {
  Lineage lineage = lineage_of(tree_, committed_);
  for (const auto& update : pending_)
    if (update.sequence() <= sequence) lineage.add(update);
  return lineage;
}

std::vector<StoredFile> UpdateManager::files_after(uint64_t sequence) const {
  const auto names_files = [&](const wire::Update& update) {
    const auto& changes = update.transaction().changes();
    return update.sequence() > sequence &&
           std::any_of(changes.begin(), changes.end(),
                       [](const auto& change) { return change.name() == checkpoint::Crc.name; });
  };
  if (sequence >= committed_.value && std::none_of(pending_.begin(), pending_.end(), names_files)) return {};
  std::vector<StoredFile> files;
  std::set<uint64_t> offsets;
  const auto collect = [&](const Tree& tree) {
    for (const auto& resource : tree.children("resources"))
      for (const auto& version : versions_of(tree, resource))
        if (tree.key(version_key(resource, version.number)).changed_at > sequence &&
            offsets.insert(version.place.offset_bytes).second)
          files.push_back({version.place, version.crc});
  };
  collect(tip_);
  if (sent_ < received_) collect(tree_);  // an update that is not logged yet may drop a version
  return files;
}

}  // namespace holdfast::core
