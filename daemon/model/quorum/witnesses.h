// Decides from the database whether the quorum can do without a node.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core {

namespace cluster {
// Has a witness_path() for each member that cannot reach a current witness.
inline constexpr ListField BrokenWitnessPaths{"BrokenWitnessPaths"};
}  // namespace cluster
std::string witness_path(NodeId node, const std::string& device);
// Returns the device itself, and the hosts in its URL.
std::vector<std::string> host_names_of(const std::string& device);

// Returns the devices of the quorum. Empty for a LUN that only holdfast.toml names.
std::vector<std::string> witnesses_of(const Tree& tree);
// Returns the device name of the witness on a node.
std::string witness_on(const std::string& node);

// True if a node would reach a majority with the machines `off` switched off, and the machines `started`
// running. During a change, both sets need a majority. `broken_paths` adds to BrokenWitnessPaths.
bool keeps_majority(const Tree& tree, NodeSet off, NodeSet started = {},
                    const std::vector<std::string>& broken_paths = {});
// Returns the members that are neither stopping nor about to be fenced.
NodeSet lasting_members(const Tree& tree, NodeSet members);
// True if the witness on `node` works, and the others are not a majority, or if only `node` reaches a
// majority. Only the witnesses of lasting members count, because any other node may lose its power at any
// time.
bool majority_needs(const Tree& tree, NodeSet members, NodeId node);
// Adds the values that majority_needs() reads as preconditions.
void require_same_majority(const Tree& tree, NodeId node, Edit* edit);

std::string quorum_set_command(const std::vector<std::string>& devices);
// Returns the command for the recommended set. Fewer than three nodes keep a device of `present` that is
// outside the nodes. If there is none, the command has the placeholder DEVICE for two nodes.
std::string recommended_set_command(const std::vector<std::string>& nodes,
                                    const std::vector<std::string>& present);

}  // namespace holdfast::core
