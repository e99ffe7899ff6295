// The invariants of the database that go beyond a well-formed tree. Every plan keeps them; raw transactions
// of the API are held to them by applying them to a copy first.
//
// Invariants:
//   S1   `cluster` has Id and Name; NextNode is above every node id ever given.
//   S2   nodes/<id>: id 1..64, Name set and unique, fingerprint not revoked and not shared.
//   S3   Names of groups, of resources, of nodes differ by more than the case of letters.
//   S4   The owners, MoveTo, PreferredOwners, PossibleOwners name existing nodes, each once (PreviousOwner
//        may be gone); a group's Dependencies name other groups.
//   S5   A resource's group exists, its type is set.
//   S6   A resource's Dependencies, alternatives (a|b) included, name other resources of the same group, each
//        once, without a circle.
//   S7   Values of known properties have their type and range.
//   S8   The timing properties suit each other.
//   S9   A disk is one resource: its keys count up with one group only.
//   S10  An address is one resource: two would probe for it, get no reply, and both serve it.
//   S11  Relations between groups, and parallel groups, follow relation_rules.h.
#pragma once

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::core {

// Fails with `corrupt` and the number of the first violated invariant.
Status check_schema(const Tree& tree);

// Validates a raw API transaction. Returns invalid_argument if it would break a valid `tree`. A transaction
// that changes cluster keys also gets the precondition that the structure is unchanged.
Status hold_to_schema(const Tree& tree, Transaction* transaction);
// Returns true if the transaction changes keys other than application keys.
bool changes_cluster_keys(const Transaction& transaction);

}  // namespace holdfast::core
