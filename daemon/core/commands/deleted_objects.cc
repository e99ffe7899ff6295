#include "core/commands/deleted_objects.h"

#include <set>

#include "model/properties/fields.h"

namespace holdfast::core {

std::map<std::string, std::string> last_evictions(const Tree& tree) {
  std::map<std::string, std::string> keys;
  tree.visit_children("revoked", [&](std::string_view fingerprint, const Tree::Key& eviction) {
    std::string& last = keys[eviction.get(revoked::Node)];
    if (last.empty() || eviction.changed_at >= tree.key(last).changed_at)
      last = fmt::format("revoked/{}", fingerprint);
  });
  return keys;
}

void forget_deleted_objects(const Tree& tree, Transaction* transaction) {
  std::set<std::string> deleted;
  for (const auto& change : transaction->changes())
    if (change.kind() == tree::Change::DELETE_KEY &&
        is_in(parent_path(change.key()), Names{"groups", "resources"}))
      deleted.insert(change.key());
  if (deleted.empty()) return;
  const auto is_deleted = [&](const std::string& place) {
    return deleted.contains(place.substr(place.find(' ', place.find(' ') + 1) + 1));
  };
  Edit edit;
  for (const auto& [node, key] : last_evictions(tree))
    if (auto places = tree.get(key, revoked::WasIn); std::erase_if(places, is_deleted) != 0)
      edit.set(key, revoked::WasIn, places);
  if (tree.exists("unconfirmed")) {
    edit.require_key("unconfirmed");
    for (const auto& key : deleted) edit.create(deleted_before_undo(key));
  }
  transaction->MergeFrom(edit.done());
}

}  // namespace holdfast::core
