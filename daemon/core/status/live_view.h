// Corrects the states in the database with the nodes' current reports, for readers. The database cannot
// record a stop or a failure while the quorum LUN is away. No decision may use this view.
#pragma once

#include <map>
#include <memory>

#include "base/ids.h"
#include "model/database/tree.h"
#include "model/state/group_state.h"
#include "proto/api.pb.h"
#include "proto/published.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

namespace disk_event {
inline constexpr const char* kind = "DISK_STATE";
inline constexpr const char* silent = "does not answer";

// Returns the new value of the event, or an empty string if the state proves nothing.
template <typename List>
const char* value_of(ResourceState state, const List& published) {
  if (!published_value(published, published_name::unreachable).empty()) return silent;
  return state == ResourceState::online ? "answers again" : "";
}
}  // namespace disk_event

// Immutable, so any thread may use it. It changes nothing while updates are committed.
struct LiveView {
  std::map<NodeId, std::shared_ptr<const wire::LiveReport>> reports;
  NodeSet silent;  // Members without a current report. The states of their resources are unknown.

  // Returns a copy of `tree` with the reported states, or null if `tree` already has them.
  std::unique_ptr<const Tree> overlay(const Tree& tree) const;
  // These replace the states that depend on a silent node with Unknown.
  void mark_unknown(const Tree& tree, api::Status* status) const;
  void mark_unknown(const Tree& tree, api::Explanation* explanation) const;
};

}  // namespace holdfast::core
