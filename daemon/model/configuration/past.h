// Classifies the changes of an update as configuration (`holdfast log`, `holdfast rollback`) or application
// keys. Runtime state is neither.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "model/database/tree.h"
#include "proto/api.pb.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// True if administrators control this value, or the existence of the key if `name` is empty.
bool is_configuration(std::string_view key, std::string_view name);

struct Past {
  std::optional<tree::PastUpdate> configuration, applications;
};
Past past_of(const wire::Update& update, const std::vector<ChangeNotice>& notices);

// Returns the differences between two trees as the notices of one update.
std::vector<ChangeNotice> changes_between(const Tree& from, const Tree& to);

// Sums up the updates between two trees. The result has the sequence, time and cause of `gap`.
Past past_of_gap(const tree::PastUpdate& gap, const Tree& before, const Tree& after);
// The cause of the entry that sums up the updates which a node has missed.
std::string gap_cause(uint64_t first, uint64_t last);
// Returns the missed updates of such an entry, and nothing for any other entry.
std::optional<api::HistoryGap> gap_of(const tree::PastUpdate& update);

// True if `change` deletes a resource, and a release before 0.4.0 recorded it without the wanted state.
bool lacks_wanted_state(const tree::PastChange& change);

// Reverts `update`. Revert updates newest first to reach an earlier configuration.
void take_back(const tree::PastUpdate& update, Tree* tree);

}  // namespace holdfast::core
