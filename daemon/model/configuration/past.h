// Classifies the changes of an update as configuration (`holdfast log`, `holdfast rollback`) or application
// keys. Runtime state is neither.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "model/database/tree.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// Did a person decide this value of this key? `name` empty: the existence of the key.
bool is_configuration(std::string_view key, std::string_view name);

struct Past {
  std::optional<tree::PastUpdate> configuration, applications;
};
Past past_of(const wire::Update& update, const std::vector<ChangeNotice>& notices);

// What leads from one tree to the other, as if it had been one update.
std::vector<ChangeNotice> changes_between(const Tree& from, const Tree& to);

// Puts back what `update` changed. Newest first, they lead back to any earlier configuration.
void take_back(const tree::PastUpdate& update, Tree* tree);

}  // namespace holdfast::core
