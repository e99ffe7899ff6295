#include "core/status/live_view.h"

#include <set>

#include "model/codes/codes.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr int32_t unknown_state = -1;  // as in Windows clusters
constexpr const char* unknown_text = "Unknown";

// Returns the groups of `nodes`, and the parallel groups that have an instance there.
std::set<std::string> groups_on(const Tree& tree, NodeSet nodes) {
  std::set<std::string> groups;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (!nodes.contains(NodeId{key.get(group::Owner)})) return;
    groups.emplace(name);
    if (auto definition = key.get(group::InstanceOf); !definition.empty()) groups.insert(definition);
  });
  return groups;
}

std::string silence_text(const Tree& tree, NodeId node) {
  return fmt::format(
      "the states on node '{0}' are unknown: the database cannot be updated, and the node sends no reports. "
      "Check the quorum with: holdfast --node {0} quorum status",
      node_name(tree, node));
}

}  // namespace

std::unique_ptr<const Tree> LiveView::overlay(const Tree& tree) const {
  Edit edit;
  for (const auto& [node, report] : reports)
    for (const auto& reported : report->resources()) {
      if (!valid_component(reported.name())) continue;
      const std::string path = resource_path(reported.name());
      const Tree::Key* key = tree.find(path);
      if (key == nullptr) continue;
      const Tree::Key& group = tree.key(group_path(key->get(resource::Group)));
      // An update after the report is newer than the report.
      if (NodeId{group.get(group::Owner)} != node ||
          std::max(key->changed_at, group.changed_at) > report->sequence())
        continue;
      edit.set(path, resource::State, uint64_t{reported.state()})
          .set(path, resource::StateGeneration, group.get(group::Generation))
          .set(path, resource::Message, reported.message())
          .set(path, resource::Published,
               std::vector<std::string>(reported.published().begin(), reported.published().end()));
    }
  if (edit.empty()) return nullptr;
  auto live = std::make_unique<Tree>(tree);
  live->apply(edit.done(), Sequence{UINT64_MAX}, Tree::NoticeDetail::nothing);
  return live;
}

void LiveView::mark_unknown(const Tree& tree, api::Status* status) const {
  if (silent.empty()) return;
  const auto groups = groups_on(tree, silent);
  for (auto& group : *status->mutable_groups()) {
    if (!groups.contains(group.name())) continue;
    group.set_state(unknown_state);
    group.set_state_text(unknown_text);
    group.clear_failover_ms();
  }
  for (auto& resource : *status->mutable_resources()) {
    if (!groups.contains(resource.group())) continue;
    resource.set_state(unknown_state);
    resource.set_state_text(unknown_text);
    resource.clear_message();
    resource.clear_published();
  }
  for (const NodeId node : silent)
    if (!groups_on(tree, NodeSet::of(node)).empty())
      warn(status, warning::states_unknown, {.node = node_name(tree, node)}, silence_text(tree, node));
}

void LiveView::mark_unknown(const Tree& tree, api::Explanation* explanation) const {
  for (const NodeId node : silent) {
    if (!groups_on(tree, NodeSet::of(node)).contains(explanation->group())) continue;
    if (explanation->state() != unknown_text) explanation->clear_because();
    explanation->set_state(unknown_text);
    explanation->add_because(silence_text(tree, node));
  }
}

}  // namespace holdfast::core
