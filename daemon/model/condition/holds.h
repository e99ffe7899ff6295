// A hold keeps a resource from starting for a stated reason. It leaves PersistentState alone, so the resource
// follows the administrator's wish again when the hold ends.
#pragma once

#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

inline constexpr uint64_t level_of_holds = 6;

// The items of resource::StartHolds.
namespace hold {
inline constexpr const char* files = "files";  // `backup restore` has not stored its files yet
inline constexpr const char* owner = "owner";  // a restore has removed all its possible owners
inline constexpr const char* undo = "undo";    // the undo of --confirm is about to delete or move it
}  // namespace hold

// Nodes of earlier releases would ignore a hold.
bool supports_holds(const Tree& tree);
bool has_hold(const Tree& tree, const std::string& resource, std::string_view reason);
// Adds or lifts one hold. The edit conflicts with any other change of the resource's holds.
void set_hold(const Tree& tree, const std::string& resource, const std::string& reason, bool on, Edit* edit);
// Forgets the unconfirmed change, and lifts the holds of its undo.
void end_unconfirmed(const Tree& tree, Edit* edit);

// Returns the only node that may start the resource because its stored files were lost, or no node.
NodeId node_with_files(const Tree& tree, const std::string& resource);

struct HoldText {
  std::string cause, next;  // Both are empty without a hold.
};
HoldText describe_hold(const Tree& tree, const std::string& resource);

}  // namespace holdfast::core
