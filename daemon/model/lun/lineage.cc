#include "model/lun/lineage.h"

#include <algorithm>

namespace holdfast::core {
namespace {

// A replica that is older than this many cluster starts counts as contained.
constexpr size_t markers_kept = 16;
constexpr NumberField marker_id{"Id"};
constexpr NumberField marker_created{"QuorumCreated"};
constexpr FlagField marker_rebuilt{"Rebuilt"};

struct StartMarker {
  uint64_t sequence = 0;
  uint64_t id = 0;
  uint64_t created_ms = 0;
  bool rebuilt = false;
};

std::string marker_key(uint64_t id) {
  return std::string(start_markers_key) + "/" + std::to_string(id);
}

// Newest first.
std::vector<StartMarker> read_markers(const Tree& tree) {
  std::vector<StartMarker> markers;
  tree.visit_children(start_markers_key, [&](std::string_view, const Tree::Key& key) {
    markers.push_back({key.changed_at, key.get(marker_id), key.get(marker_created), key.get(marker_rebuilt)});
  });
  std::sort(markers.begin(), markers.end(),
            [](const auto& a, const auto& b) { return a.sequence > b.sequence; });
  return markers;
}

// A replica without a marker was written by an earlier release. It counts unless the LUN was rebuilt.
bool is_of_another_quorum(const wire::ReplicaState& replica, uint64_t created_ms, bool rebuilt) {
  return replica.marker() == 0 ? rebuilt : replica.quorum_created_ms() != created_ms;
}

}  // namespace

Transaction add_start_marker(const Tree& tree, uint64_t id, const disk::Superblock& superblock) {
  Edit edit;
  const auto markers = read_markers(tree);
  for (size_t i = 0; i < markers.size(); ++i)
    if (i + 1 >= markers_kept || markers[i].created_ms != superblock.created_wall_ms())
      edit.remove(marker_key(markers[i].id));
  const std::string key = marker_key(id);
  edit.require_absent(key).set(key, marker_id, id).set(key, marker_created, superblock.created_wall_ms());
  if (superblock.rebuilt()) edit.set(key, marker_rebuilt, true);
  return edit.done();
}

std::optional<uint64_t> last_shared_update(const Tree& own, const Tree& other) {
  const auto known = read_markers(own);
  std::optional<uint64_t> shared;
  for (const StartMarker& marker : read_markers(other)) {
    // An older checkpoint of the same history has markers that `own` has already dropped.
    const bool dropped = !known.empty() && marker.sequence < known.back().sequence &&
                         marker.created_ms <= known.front().created_ms;
    if (!dropped && marker.sequence != 0 && !own.exists(marker_key(marker.id))) shared = marker.sequence - 1;
  }
  return shared;
}

void Lineage::add(const wire::Update& update) {
  last_sequence = update.sequence();
  for (const auto& change : update.transaction().changes())
    if (change.name() == marker_id.name && parent_path(change.key()) == start_markers_key)
      starts[last_sequence] = change.value().number();
}

Lineage lineage_of(const Tree& tree, Sequence committed) {
  Lineage lineage{{}, committed.value};
  for (const StartMarker& marker : read_markers(tree)) lineage.starts[marker.sequence] = marker.id;
  return lineage;
}

Lineage lineage_of(const disk::Checkpoint& checkpoint) {
  Lineage lineage{{}, checkpoint.sequence()};
  for (const auto& key : checkpoint.tree().keys())
    if (parent_path(key.path()) == start_markers_key)
      for (const auto& [name, value] : key.values())
        if (name == marker_id.name) lineage.starts[key.changed_at()] = value.number();
  return lineage;
}

bool have_forked(const Lineage& a, const Lineage& b, uint64_t until) {
  // Each history may have dropped the markers before its oldest marker.
  const auto oldest = [](const Lineage& one) { return one.starts.empty() ? 0 : one.starts.begin()->first; };
  const uint64_t first = std::max(oldest(a), oldest(b));
  const uint64_t last = std::min({a.last_sequence, b.last_sequence, until});
  return first <= last && !std::equal(a.starts.lower_bound(first), a.starts.upper_bound(last),
                                      b.starts.lower_bound(first), b.starts.upper_bound(last));
}

uint64_t quorum_created_ms(const Tree& tree) {
  const auto markers = read_markers(tree);
  return markers.empty() ? 0 : markers.front().created_ms;
}

wire::ReplicaState state_of_replica(const disk::Checkpoint& replica) {
  wire::ReplicaState state;
  state.set_sequence(replica.sequence());
  state.set_epoch(replica.last_epoch());
  uint64_t newest = 0;
  for (const auto& key : replica.tree().keys()) {
    if (!at_or_below(key.path(), start_markers_key) || key.values().empty() || key.changed_at() < newest)
      continue;
    newest = key.changed_at();
    for (const auto& [name, value] : key.values()) {
      if (name == marker_id.name) state.set_marker(value.number());
      if (name == marker_created.name) state.set_quorum_created_ms(value.number());
    }
  }
  return state;
}

bool predates_rebuild(const wire::ReplicaState& replica, const disk::Superblock& superblock) {
  return is_of_another_quorum(replica, superblock.created_wall_ms(), superblock.rebuilt());
}

ReplicaRelation relate_replica(const wire::ReplicaState& replica, const Tree& tree, Sequence committed) {
  if (replica.sequence() == 0) return ReplicaRelation::contained;
  const auto markers = read_markers(tree);
  if (!markers.empty() && is_of_another_quorum(replica, markers.front().created_ms, markers.front().rebuilt))
    return ReplicaRelation::rebuilt;
  if (replica.sequence() > committed.value) return ReplicaRelation::diverged;
  for (const auto& marker : markers) {
    if (marker.id == replica.marker()) break;
    if (marker.sequence <= replica.sequence()) return ReplicaRelation::diverged;
  }
  return ReplicaRelation::contained;
}

}  // namespace holdfast::core
