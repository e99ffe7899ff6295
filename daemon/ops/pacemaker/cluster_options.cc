// Reads the cluster properties, defaults and nodes, and reports the sections that have no translation.
#include <algorithm>

#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

using Audience = Report::Audience;

void read_section(Translation& t, const char* section, const char* kind, Values* values) {
  if (!t.cib.add_values(t.cib.section(section), kind, values))
    t.report.add(section, "defaults", Audience::all).lose("The values that depend on a rule are ignored.");
}

void report_other_sections(Translation& t) {
  for (const Element& alert : t.cib.section("alerts").children)
    t.report.add(alert.id(), "alert", Audience::cluster)
        .lose(
            "Alerts are not imported. The agent runs unchanged after: holdfast alert add NAME --program "
            "PATH");
  if (!t.cib.section("acls").children.empty())
    t.report.add("acls", "permissions", Audience::cluster)
        .lose("Permissions are not imported. Set them with: holdfast db access");
}

void add_node(Translation& t, const std::string& name) {
  if (name.empty() || t.nodes.size() > nodes_max) return;
  if (std::ranges::none_of(t.nodes, [&](const Node& node) { return node.name == name; }))
    t.nodes.push_back({name, {}, {}});
}

}  // namespace

Status read_cluster_options(Translation& t) {
  read_section(t, "crm_config", "cluster_property_set", &t.properties);
  read_section(t, "rsc_defaults", "meta_attributes", &t.resource_defaults);
  read_section(t, "op_defaults", "meta_attributes", &t.operation_defaults);
  if (const auto old = t.properties.find("default-resource-stickiness"); old != t.properties.end())
    t.resource_defaults.try_emplace("resource-stickiness", old->second);
  if (const auto old = t.properties.find("default-action-timeout"); old != t.properties.end())
    t.operation_defaults.try_emplace("timeout", old->second);
  if (parse_boolean(value_of(t.properties, "maintenance-mode"), false))
    t.warnings.emplace_back(
        "Pacemaker is in maintenance mode, so it does not stop a resource that you disable.");
  report_other_sections(t);

  t.nodes = t.cib.read_nodes();
  for (const auto& name : t.options.nodes) add_node(t, name);
  t.knows_all_nodes = !t.nodes.empty();
  if (!t.knows_all_nodes)
    for (const Element& constraint : t.cib.section("constraints").children)
      add_node(t, constraint.get("node"));
  if (t.nodes.size() > nodes_max)
    return fail(ErrorCode::invalid_argument, fmt::format("the CIB has more than {} nodes", nodes_max));
  for (const Node& node : t.nodes) {
    constexpr size_t name_bytes_max = 255;
    if (node.name.size() > name_bytes_max || !is_alphanumeric(node.name, "-._"))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("the node name '{}' is not a host name", excerpt(node.name)));
    if (parse_boolean(value_of(node.attributes, "maintenance"), false))
      t.warnings.push_back(fmt::format(
          "Node {} is in maintenance, so Pacemaker does not stop a resource that you disable.", node.name));
    if (parse_boolean(value_of(node.attributes, "standby"), false))
      t.warnings.push_back(
          fmt::format("Node {0} is in standby. To keep groups away from it, run: holdfast node pause {0}",
                      shell_word(node.name)));
  }
  return {};
}

}  // namespace holdfast::pacemaker
