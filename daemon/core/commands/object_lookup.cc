#include "core/commands/object_lookup.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "model/properties/fields.h"
#include "model/schema/objects.h"
#include "model/state/facts.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

// A search term has the form "KIND/VALUE". Names of objects contain no slash.
std::vector<std::string> group_terms(const Tree::Key& key) {
  auto terms = key.get(group::Dependencies);
  for (auto& term : terms) term.insert(0, "after/");
  return terms;
}

std::vector<std::string> resource_terms(const Tree::Key& key) {
  auto terms = failover::providers_named(key.get(resource::Dependencies));
  for (auto& term : terms) term.insert(0, "needs/");
  const std::string group = key.get(resource::Group);
  if (key.find(resource::State) != nullptr) {
    if (key.number(resource::PersistentState, 0) != 0) terms.push_back("runs-always/" + group);
    if (key.number(resource::PersistentState, 1) != 0) terms.push_back("runs-with/" + group);
  }
  return terms;
}

}  // namespace

void ObjectLookup::begin_batch() {
  in_batch_ = true;
  for (const std::string_view root : {"groups", "resources"})
    for (const auto& name : tree_.children(root)) reindex(root, name);
}

void ObjectLookup::update(const Transaction& applied) {
  std::set<std::pair<std::string, std::string>> changed;  // root, name
  for (const auto& change : applied.changes()) {
    const auto parts = split(change.key(), '/');
    if (parts.size() < 2) continue;
    if (parts[0] != "resources") protects_.clear();
    if (parts[0] == "resources" || parts[0] == "groups") changed.emplace(parts[0], parts[1]);
  }
  for (const auto& [root, name] : changed) reindex(root, name);
}

void ObjectLookup::reindex(std::string_view root, const std::string& name) {
  const std::string path = std::string(root) + "/" + name;
  auto& terms = terms_of_[path];
  for (auto& term : std::exchange(terms, {})) index_.erase({std::move(term), name});
  const Tree::Key* key = tree_.find(path);
  if (key == nullptr) return;
  terms = root == "groups" ? group_terms(*key) : resource_terms(*key);
  for (const auto& term : terms) index_.emplace(term, name);
}

std::vector<std::string> ObjectLookup::with_term(const std::string& term) const {
  std::vector<std::string> names;
  for (auto it = index_.lower_bound({term, {}}); it != index_.end() && it->first == term; ++it)
    names.push_back(it->second);
  return names;
}

bool ObjectLookup::has_term(const std::string& term) const {
  const auto it = index_.lower_bound({term, {}});
  return it != index_.end() && it->first == term;
}

std::vector<std::string> ObjectLookup::maybe_after_group(const std::string& group) const {
  if (in_batch_) return with_term("after/" + group);
  if (!ordered_groups_) {
    ordered_groups_.emplace();
    tree_.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
      if (key.find(group::Requires) != nullptr || key.find(group::Dependencies) != nullptr)
        ordered_groups_->emplace_back(name);
    });
  }
  return *ordered_groups_;
}

std::vector<std::string> ObjectLookup::dependents_of(const std::string& resource) const {
  return in_batch_ ? with_term("needs/" + resource) : objects::dependents_of(tree_, resource);
}

std::vector<std::string> ObjectLookup::connected_with(const std::string& resource, bool providers_too) const {
  if (!in_batch_) return objects::connected_with(tree_, resource, providers_too);
  std::set<std::string> found;
  for (std::vector<std::string> pending{resource}; !pending.empty();) {
    const auto [name, is_new] = found.insert(std::move(pending.back()));
    pending.pop_back();
    if (!is_new) continue;
    std::ranges::move(dependents_of(*name), std::back_inserter(pending));
    if (providers_too)
      std::ranges::move(failover::providers_named(tree_.get(resource_path(*name), resource::Dependencies)),
                        std::back_inserter(pending));
  }
  return {found.begin(), found.end()};
}

bool ObjectLookup::protects_from_new_resources(const std::string& group) {
  if (!in_batch_) return failover::protects_from_new_resources(tree_, group);
  // The resources of the group influence the result only through these two terms.
  const auto [known, is_new] = protects_.try_emplace(
      fmt::format("{}/{}/{}", group, has_term("runs-always/" + group), has_term("runs-with/" + group)));
  if (is_new) known->second = failover::protects_from_new_resources(tree_, group);
  return known->second;
}

}  // namespace holdfast::core
