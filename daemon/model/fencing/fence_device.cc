#include "model/fencing/fence_device.h"

#include <set>

#include "base/text/utf8.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

// "n1:ip=192.0.2.1" has all three parts. An item of FenceAgents has no name.
struct FenceItem {
  std::string node, name, value;
};

FenceItem parse_fence_item(std::string_view text, bool is_agent) {
  FenceItem item;
  if (const size_t end = text.find_first_of(":=/"); end != std::string_view::npos && text[end] == ':') {
    item.node = text.substr(0, end);
    text.remove_prefix(end + 1);
  }
  if (const size_t equals = text.find('='); !is_agent && equals != std::string_view::npos) {
    item.name = text.substr(0, equals);
    text.remove_prefix(equals + 1);
  }
  item.value = text;
  return item;
}

std::map<std::string, std::string> fence_items_for(const Tree& tree, const ListField& field,
                                                   const std::string& node) {
  std::map<std::string, std::string> values;
  for (const auto& text : tree.get("cluster", field)) {
    FenceItem item = parse_fence_item(text, field.name == cluster::FenceAgents);
    if (item.node == node || (item.node.empty() && !values.contains(item.name)))
      values[item.name] = std::move(item.value);
  }
  return values;
}

FenceDevice read_fence_device(const Tree& tree, const std::string& node) {
  return {node, fence_items_for(tree, cluster::FenceAgents, node)[""],
          fence_items_for(tree, cluster::FenceOptions, node),
          fence_items_for(tree, cluster::FenceSecrets, node),
          Duration::seconds(static_cast<int64_t>(tree.get("cluster", cluster::FenceTimeout)))};
}

// These return a predicate, or an empty string for a valid item.
std::string fence_agent_problem(const std::string& agent, bool is_new) {
  if (!agent.starts_with('/') && !(agent.starts_with("fence_") && is_alphanumeric(agent, "_-")))
    return "is neither an agent name such as fence_ipmilan nor an absolute path";
  const bool was_refused = is_in(base_name(agent), Names{"fence_scsi", "fence_mpath", "fence_kdump"});
  return was_refused || (is_new && !switches_power(agent)) ? "names an agent that does not switch the power"
                                                           : "";
}

std::string fence_option_problem(const FenceItem& item, bool is_secret, bool is_new) {
  if (item.name.empty() || !is_alphanumeric(item.name, "_-")) return "is not NAME=VALUE or NODE:NAME=VALUE";
  if (item.value.find_first_of(std::string_view("\n\r\0", 3)) != std::string::npos) return "has a line break";
  if (same_letters(item.name, "action") || same_letters(item.name, "option"))
    return "sets the action, which holdfastd chooses";
  if (is_in(item.name, Names{"missing_as_off", "missing-as-off"}) || (is_new && fakes_power_off(item.name)))
    return "would count a running machine as switched off";
  const bool is_credential = is_new ? is_fence_credential(item.name, item.value) : names_a_secret(item.name);
  return !is_secret && is_credential ? "is a credential, which belongs in FenceSecrets" : "";
}

}  // namespace

bool fakes_power_off(std::string option) {
  std::ranges::replace(option, '-', '_');  // as the standard agents do
  return option == "missing_as_off" || option == "network_fencing";
}

bool switches_power(const std::string& agent) {
  const std::string name = base_name(agent);
  return !name.starts_with("fence_heuristics") &&
         !is_in(name,
                Names{"fence_scsi", "fence_mpath", "fence_kdump", "fence_brocade", "fence_cisco_mds",
                      "fence_ifmib", "fence_sanbox2", "fence_compute", "fence_evacuate", "fence_ack_manual",
                      "fence_aws_vpc_net", "fence_crosslink", "fence_dummy", "fence_sbd"});
}

bool takes_suspended_for_off(const std::string& agent) {
  const std::string name = base_name(agent);
  return name.starts_with("fence_vmware") ||
         is_in(name, Names{"fence_ovm", "fence_nutanix_ahv", "fence_skalar"});
}

Status check_fence_setting(const Tree& tree, std::string_view name, const Value& value, bool is_new) {
  const bool is_agent = name == cluster::FenceAgents;
  if (!is_agent && name != cluster::FenceOptions && name != cluster::FenceSecrets) return {};
  std::set<std::pair<std::string, std::string>> seen;
  for (const auto& text : value.list().items()) {
    const FenceItem item = parse_fence_item(text, is_agent);
    std::string problem = is_agent ? fence_agent_problem(item.value, is_new)
                                   : fence_option_problem(item, name == cluster::FenceSecrets, is_new);
    if (problem.empty() && is_new && !item.node.empty() && node_named(tree, item.node).is_none())
      problem = fmt::format("names the unknown node '{}'", in_one_line(item.node));
    if (problem.empty() && seen.contains({item.node, item.name})) problem = "repeats an earlier item";
    if (!problem.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("item {} of {} {}", seen.size() + 1, name, problem), 0,
                  "Write for example: holdfast cluster set FenceAgents=fence_ipmilan "
                  "FenceOptions=n1:ip=192.0.2.101,n2:ip=192.0.2.102 --from-file FenceSecrets=FILE");
    seen.emplace(item.node, item.name);
  }
  return {};
}

Result<FenceDevice> fence_device_of(const Tree& tree, NodeId node) {
  FenceDevice device = read_fence_device(tree, node_name(tree, node));
  if (device.agent.empty()) return fail(ErrorCode::not_found, "FenceAgents has no agent for the node");
  // A raw transaction can store any value.
  for (const auto name : Names{cluster::FenceAgents, cluster::FenceOptions, cluster::FenceSecrets})
    if (const Value* value = tree.find_value("cluster", name))
      RETURN_IF_ERROR(check_fence_setting(tree, name, *value, false));
  if (!switches_power(device.agent))
    return fail(ErrorCode::invalid_argument,
                fmt::format("the agent {} does not switch the power", in_one_line(device.agent)), 0,
                "Set FenceAgents to an agent that does");
  for (const auto* items : {&device.options, &device.secrets})
    for (const auto& [name, value] : *items)
      if (fakes_power_off(name))
        return fail(ErrorCode::invalid_argument,
                    fmt::format("the option {} would count a running machine as switched off", name), 0,
                    "Remove it");
  // The agent would switch off one machine, and confirm that for either node.
  for (const auto& other : all_nodes(tree)) {
    if (other.id == node) continue;
    const FenceDevice theirs = read_fence_device(tree, other.name);
    if (theirs.agent == device.agent && theirs.options == device.options)
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("the nodes '{}' and '{}' have the same FenceOptions", device.node, other.name), 0,
          fmt::format("Add an item that identifies the machine, such as {0}:ip=ADDRESS or {0}:plug=NAME",
                      device.node));
  }
  return device;
}

std::vector<std::string> fence_wiring(const FenceDevice& device) {
  std::vector<std::string> wiring{device.agent};
  for (const auto& [name, value] : device.options)
    if (!is_fence_credential(name, value)) wiring.push_back(fmt::format("{}={}", name, value));
  return wiring;
}

bool changes_secret_wiring(const Tree& before, const Tree& after, const std::string& node) {
  const auto wiring = [&](const Tree& tree) {
    auto items = fence_items_for(tree, cluster::FenceSecrets, node);
    std::erase_if(items, [](const auto& item) { return is_fence_credential(item.first); });
    return items;
  };
  return wiring(before) != wiring(after);
}

bool changes_wiring(const Tree& before, const Tree& after, const std::string& node) {
  return fence_wiring(read_fence_device(before, node)) != fence_wiring(read_fence_device(after, node)) ||
         changes_secret_wiring(before, after, node);
}

bool needs_fence_trust(const Tree& tree) {
  return tree.get("cluster", cluster::FunctionalLevel) >= level_of_fence_trust;
}

Result<FenceDevice> trusted_fence_device(const Tree& tree, NodeId node) {
  HOLDFAST_TRY(FenceDevice device, fence_device_of(tree, node));
  const Tree::Key& key = tree.key(node_path(node));
  if (!needs_fence_trust(tree) || key.get(node::FenceTrustedFor) == fence_wiring(device)) return device;
  const std::string problem = key.get(node::FenceTestProblem);
  return fail(
      ErrorCode::permission,
      "the fence device " + (problem.empty() ? "has not yet reported that the running node is on" : problem));
}

std::vector<std::string> exposed_fence_credentials(const Tree& tree) {
  std::set<std::string> names;
  for (const auto& text : tree.get("cluster", cluster::FenceOptions))
    if (const FenceItem item = parse_fence_item(text, false); is_fence_credential(item.name, item.value))
      names.insert(item.name);
  return {names.begin(), names.end()};
}

std::vector<std::string> fence_items_without(const Tree& tree, const ListField& field,
                                             const std::string& node) {
  auto items = tree.get("cluster", field);
  std::erase_if(items, [&](const std::string& text) { return parse_fence_item(text, true).node == node; });
  return items;
}

std::vector<std::string> fence_agents_by_node(const Tree& tree) {
  std::vector<std::string> items;
  for (const auto& node : all_nodes(tree))
    if (const std::string agent = read_fence_device(tree, node.name).agent; !agent.empty())
      items.push_back(node.name + ":" + agent);
  return items;
}

}  // namespace holdfast::core
