// Relates a node's replica to the history of the cluster.
//
// Sequence numbers and epochs repeat after the quorum LUN is rebuilt or rolled back, so they cannot show
// whether two databases share a history. Each cluster start and each rebuild therefore adds a unique start
// marker to the database. See docs/internals/protocols/quorum.md, "The current LUN".
#pragma once

#include <map>
#include <optional>

#include "model/database/tree.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

inline constexpr std::string_view start_markers_key = "cluster/Starts";

// Returns the change that adds marker `id` for the quorum LUN with `superblock`, and removes the oldest ones.
Transaction add_start_marker(const Tree& tree, uint64_t id, const disk::Superblock& superblock);

// Returns the creation time of the quorum LUN in the newest marker, or 0 if there is no marker.
uint64_t quorum_created_ms(const Tree& tree);

wire::ReplicaState state_of_replica(const disk::Checkpoint& replica);

bool predates_rebuild(const wire::ReplicaState& replica, const disk::Superblock& superblock);

enum class ReplicaRelation : uint8_t {
  contained,  // the database has all updates of the replica
  rebuilt,    // the administrator has rebuilt the quorum since the replica was written
  diverged,   // the replica has updates that the database has lost
};
ReplicaRelation relate_replica(const wire::ReplicaState& replica, const Tree& tree, Sequence committed);

// A rebuilt or rolled back quorum uses sequence numbers again. Returns the update before the first start that
// `other` has and `own` lacks, or nothing if there is no such start.
std::optional<uint64_t> last_shared_update(const Tree& own, const Tree& other);

// Identifies a history of updates.
struct Lineage {
  std::map<uint64_t, uint64_t> starts;  // the ids of the newest start markers, by sequence number
  uint64_t last_sequence = 0;

  // Extends the history by the next update.
  void add(const wire::Update& update);
};
Lineage lineage_of(const Tree& tree, Sequence committed);
Lineage lineage_of(const disk::Checkpoint& checkpoint);

// True if the start markers differ at an update that both histories have, and that is not after `until`.
bool have_forked(const Lineage& a, const Lineage& b, uint64_t until = UINT64_MAX);

}  // namespace holdfast::core
