// The database with which a rebuilt quorum LUN starts.
#pragma once

#include "model/database/tree.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

// True if each state has updates that the other lacks, which happens after a rollback of the quorum.
Result<bool> have_branched(const disk::Checkpoint& a, const disk::Checkpoint& b);

// Returns `source` with the facts about machines from `replica`, if that is newer: nodes, revoked certificates,
// the functional level, maintenance, DNS records, and resources that may still run. `replica` may be null. Adds warnings to `notes`.
// Fails if `self` would not be a member. Without `force`, also fails if `source` lacks such a resource.
Result<disk::Checkpoint> with_current_members(disk::Checkpoint source, const disk::Checkpoint* replica,
                                              NodeId self, bool force, std::vector<std::string>* notes);

// Lets the resources whose newest files are `lost` start only on their last owners. Adds the resources for which
// only `replica` has files. `replica` may be empty.
void await_last_owners(std::vector<std::string>* lost, const Tree& replica, Sequence now, Tree* tree);

// Returns the highest counter that the database has used in the reservation key of a data disk.
uint64_t highest_key_counter(const Tree& tree);

// Raises every generation above `key_counter`, cancels operations in progress and adds the start marker.
void prepare_rebuilt_database(const disk::Superblock& superblock, uint64_t key_counter, Sequence now,
                              Tree* tree);

}  // namespace holdfast::core
