#include "model/mirror/mirror.h"

#include "base/mirror_record.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/time/wall_time.h"

namespace holdfast::core::failover {

bool commits_mirror_records(const Tree& tree) {
  constexpr uint64_t level_of_mirror_guarantee = 5;
  return tree.get("cluster", cluster::FunctionalLevel) >= level_of_mirror_guarantee;
}

bool dependents_use_mirror_gate(const Tree& tree, const std::string& mirror) {
  bool has_dependent = false;
  for (const auto& name : tree.resources_of(tree.get(resource_path(mirror), resource::Group))) {
    const Tree::Key& key = tree.key(resource_path(name));
    if (!is_in(mirror, providers_named(key.get(resource::Dependencies)))) continue;
    if (!is_in(key.get(resource::Type), Names{filesystem::type_name, luks::type_name, volume_group::type_name,
                                              iscsi_target::type_name}))
      return false;
    has_dependent = true;
  }
  return has_dependent;
}

void withdraw_guarantee(const Tree& tree, const std::string& mirror, Edit* edit) {
  const std::string path = resource_path(mirror), text = tree.get(path, resource::Chosen);
  MirrorRecord record = MirrorRecord::parse(text);
  if (record.current.size() != 2) return;
  record.current.clear();
  edit->require_equal(path, resource::Chosen, text).set(path, resource::Chosen, record.text());
}

std::string requested_survivor(const Tree& tree, const std::string& mirror, uint64_t wall_ms) {
  constexpr uint64_t lifetime_ms = 600'000;
  const Tree::Key& key = tree.key(resource_path(mirror));
  if (key.find(resource::SurvivorRequest) == nullptr) return {};
  return within_span(key.get(resource::SurvivorRequestedAt), lifetime_ms, wall_ms)
             ? key.get(resource::SurvivorRequest)
             : "";
}

void end_survivor_request(const Tree& tree, const std::string& mirror, Edit* edit) {
  const std::string path = resource_path(mirror);
  if (tree.find_value(path, resource::SurvivorRequest) != nullptr)
    edit->unset(path, resource::SurvivorRequest).unset(path, resource::SurvivorRequestedAt);
}

}  // namespace holdfast::core::failover
