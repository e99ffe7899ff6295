#include "core/commands/former_places.h"

#include <set>

#include "model/properties/fields.h"

namespace holdfast::core {

std::map<std::string, std::string> last_evictions(const Tree& tree) {
  std::map<std::string, std::string> keys;
  tree.visit_children("revoked", [&](std::string_view fingerprint, const Tree::Key& eviction) {
    std::string& last = keys[eviction.get(revoked::Node)];
    if (last.empty() || eviction.changed_at >= tree.key(last).changed_at) last = fmt::format("revoked/{}", fingerprint);
  });
  return keys;
}

void forget_places_of_deleted(const Tree& tree, Transaction* transaction) {
  std::set<std::string> deleted;
  for (const auto& change : transaction->changes())
    if (change.kind() == tree::Change::DELETE_KEY) deleted.insert(change.key());
  if (deleted.empty()) return;
  const auto is_deleted = [&](const std::string& place) {
    return deleted.contains(place.substr(place.find(' ', place.find(' ') + 1) + 1));
  };
  Edit edit;
  for (const auto& [node, key] : last_evictions(tree))
    if (auto places = tree.get(key, revoked::WasIn); std::erase_if(places, is_deleted) != 0)
      edit.set(key, revoked::WasIn, places);
  transaction->MergeFrom(edit.done());
}

}  // namespace holdfast::core
