#include "model/state/left.h"

#include <algorithm>

#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/nodes.h"
#include "model/time/local_time.h"

namespace holdfast::core::failover {

std::string left_path(std::string_view resource, NodeId node) {
  return resource_path(resource) + "/Left/" + std::to_string(node.value);
}

std::vector<LeftNote> read_left(const Tree& tree, const std::string& resource) {
  std::vector<LeftNote> out;
  const std::string all = resource_path(resource) + "/Left";
  if (!tree.exists(all)) return out;
  for (const auto& child : tree.children(all)) {
    const NodeId node = node_id_from(child);
    const std::string path = left_path(resource, node);
    if (node.is_none() || !is_current_note(tree, path, node)) continue;
    out.push_back({node, tree.get(path, left::What), tree.get(path, left::Since)});
  }
  return out;
}

std::string left_remedy(const Tree& tree, NodeSet members, NodeId node) {
  const std::string name = "'" + node_name(tree, node) + "'";
  if (members.contains(node))
    return fmt::format(
        "stop it manually on node {} (Holdfast detects this within a minute), or reboot that node", name);
  const std::string word = shell_word(node_name(tree, node));
  if (tree.get("cluster", cluster::FunctionalLevel) >= level_of_node_fencing)
    return fmt::format(
        "start node {0} again. If it is switched off, run: holdfast node confirm-off {1}. To remove it "
        "permanently, run: holdfast node evict {1} --force",
        name, word);
  return fmt::format("start node {} again, or, if it is permanently off, run: holdfast node evict {} --force",
                     name, word);
}

std::string left_text(const Tree& tree, NodeSet members, const std::string& resource, const LeftNote& note) {
  return fmt::format("resource '{}' may still run on node '{}', since {}: {}; {}", resource,
                     node_name(tree, note.node),
                     day_and_time(tree.get("cluster", cluster::TimeZone), note.since_ms), note.what,
                     left_remedy(tree, members, note.node));
}

bool is_current_note(const Tree& tree, const std::string& note, NodeId node) {
  return tree.exists(note) && tree.exists(node_path(node)) &&
         tree.get(note, left::Joins) == tree.get(node_path(node), node::Joins);
}

}  // namespace holdfast::core::failover
