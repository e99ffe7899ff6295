#include "model/configuration/deleted_objects.h"

#include <set>

#include "base/stable_id.h"
#include "model/properties/fields.h"
#include "model/properties/ip_text.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// The records of a network name stay while it is offline. The hosts files follow its Published value.
void withdraw_deleted_addresses(const Tree& tree, const std::set<std::string>& deleted, Edit* edit) {
  std::set<objects::IpBytes> addresses;
  for (const auto& key : deleted)
    if (tree.get(key, resource::Type) == ip_address::type_name)
      if (const auto ip = objects::parse_ip(tree.get(key + "/Parameters", ip_address::Address)))
        addresses.insert(*ip);
  if (addresses.empty()) return;
  constexpr std::string_view prefix = "Addresses=";
  for (const auto& name : failover::resources_with(tree, resource::Type, network_name::type_name)) {
    const std::string key = resource_path(name);
    if (deleted.contains(key) || resource_state(tree, name) == ResourceState::online) continue;
    const auto before = tree.get(key, resource::Published);
    auto after = before;
    for (auto& item : after) {
      if (!item.starts_with(prefix)) continue;
      auto listed = split(item.substr(prefix.size()), ' ');
      std::erase_if(listed, [&](const std::string& text) {
        const auto ip = objects::parse_ip(text);
        return ip && addresses.contains(*ip);
      });
      item = std::string(prefix) + join(listed, " ");
    }
    if (after != before)
      edit->require_equal(key, resource::Published, before).set(key, resource::Published, after);
  }
}

}  // namespace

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
  withdraw_deleted_addresses(tree, deleted, &edit);
  if (tree.exists("unconfirmed")) {
    edit.require_key("unconfirmed");
    for (const auto& key : deleted) edit.create(deleted_before_undo(key));
  }
  transaction->MergeFrom(edit.done());
}

void add_dns_withdrawals(std::vector<std::string> published, NodeId owner, uint64_t wall_ms, Edit* edit) {
  const std::string addresses = published_value(published, "Addresses");
  if (addresses.empty()) return;
  for (const auto& address : split(addresses, ' ')) {
    for (auto& item : published)
      if (item.starts_with("Addresses=")) item = fmt::format("Addresses={}", address);
    for (const std::string record : {"forward", "reverse"}) {
      if (record == "reverse" && published_value(published, "ReverseRecords") == "0") continue;
      auto entry = published;
      entry.push_back("Record=" + record);
      const std::string id = stable_id(join(entry));
      entry.push_back(fmt::format("Owner={}", owner.value));
      entry.push_back(fmt::format("Since={}", wall_ms));
      edit->set(dns_withdrawals, id, entry);
    }
  }
}

}  // namespace holdfast::core
