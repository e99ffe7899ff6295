#include "core/commands/object_lookup.h"

#include <algorithm>
#include <iterator>

#include "base/disk_identity.h"
#include "model/properties/fields.h"
#include "model/schema/objects.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/supervised.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// A search term has the form "KIND/VALUE". Names of objects contain no slash.
std::string name_term(std::string_view root, std::string_view name) {
  return std::string(root) + "/" + to_lower_ascii(std::string(name));
}

std::string address_term(const objects::IpBytes& address) {
  return "address/" + std::string(address.begin(), address.end());
}

// Two names share a term if same_disk() holds.
void add_disk_terms(const std::string& disk, std::vector<std::string>* terms) {
  if (disk.empty()) return;
  for (const auto& path : each_portal(disk))
    terms->push_back("disk/" + to_lower_ascii(is_lun_url(path) ? std::string(without_login(path)) : path));
}

std::vector<std::string> group_terms(const Tree::Key& key) {
  auto terms = key.get(group::Dependencies);
  for (auto& term : terms) term.insert(0, "after/");
  return terms;
}

std::vector<std::string> resource_terms(const Tree::Key& key, const Tree::Key& parameters) {
  auto terms = failover::providers_named(key.get(resource::Dependencies));
  for (auto& term : terms) term.insert(0, "needs/");
  const std::string group = key.get(resource::Group);
  const std::string type = key.get(resource::Type);
  if (auto owners = key.get(resource::PossibleOwners); !owners.empty()) {
    std::ranges::sort(owners);
    terms.push_back("owners/" + group + "/" + join(owners));
  }
  if (key.find(resource::State) != nullptr) {
    if (key.number(resource::PersistentState, 0) != 0) terms.push_back("runs-always/" + group);
    if (key.number(resource::PersistentState, 1) != 0) terms.push_back("runs-with/" + group);
  }
  if (type == ip_address::type_name)
    if (const auto address = objects::parse_ip(parameters.get(ip_address::Address)))
      terms.push_back(address_term(*address));
  if (type == physical_disk::type_name) add_disk_terms(parameters.get(physical_disk::Device), &terms);
  add_disk_terms(published_value(key.get(resource::Published), "Identity"), &terms);
  add_disk_terms(key.get(resource::LunIdentity), &terms);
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
  terms = root == "groups" ? group_terms(*key) : resource_terms(*key, tree_.key(parameters_path(name)));
  terms.push_back(name_term(root, name));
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

std::vector<std::string> ObjectLookup::maybe_named(std::string_view root, std::string_view name) const {
  return in_batch_ ? with_term(name_term(root, name)) : tree_.children(root);
}

std::vector<std::string> ObjectLookup::maybe_with_address(const objects::IpBytes& address) const {
  return in_batch_ ? with_term(address_term(address)) : tree_.children("resources");
}

std::vector<std::string> ObjectLookup::maybe_after_group(const std::string& group) const {
  return in_batch_ ? with_term("after/" + group) : tree_.children("groups");
}

std::vector<std::string> ObjectLookup::limiting_owners(const std::string& group,
                                                       const std::string& except) const {
  std::vector<std::string> names;
  if (!in_batch_) {
    names = tree_.resources_of(group);
    std::erase(names, except);
    return names;
  }
  const std::string prefix = "owners/" + group + "/";
  for (auto it = index_.lower_bound({prefix, {}}); it != index_.end() && it->first.starts_with(prefix);) {
    if (it->second == except) {
      ++it;
      continue;
    }
    names.push_back(it->second);
    it = index_.lower_bound({it->first + '\0', {}});  // the next term
  }
  std::ranges::sort(names);
  return names;
}

std::string ObjectLookup::other_with_disk(const std::string& resource, const std::string& disk) const {
  std::vector<std::string> terms;
  add_disk_terms(disk, &terms);
  const bool shared = std::ranges::any_of(terms, [&](const std::string& term) {
    return std::ranges::any_of(with_term(term), [&](const std::string& other) { return other != resource; });
  });
  return in_batch_ && !shared ? "" : core::other_with_disk(tree_, resource, disk);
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
