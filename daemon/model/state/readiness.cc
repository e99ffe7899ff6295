#include "model/state/readiness.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/text/counted.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"
#include "model/state/parameters.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// Further entries would add little information.
constexpr size_t reasons_kept = 100, groups_named = 3;
constexpr size_t names_bytes_max = 32 << 10;  // a value has 64 KiB

// "'web'", "'web', 'db' and 3 more groups".
std::string some_of(const std::vector<std::string>& groups) {
  std::string out;
  for (size_t i = 0; i < std::min(groups.size(), groups_named); ++i)
    out += (i == 0 ? "'" : ", '") + groups[i] + "'";
  if (groups.size() > groups_named)
    out += fmt::format(" and {}", counted(groups.size() - groups_named, "more group"));
  return out;
}

// Adds the providers as the current owner publishes them: direct dependencies first, then the rest of the
// group. A program may be on a file system that it depends on indirectly.
void add_providers(const Tree& tree, const std::vector<std::string>& group,
                   const std::vector<std::string>& without_programs, const std::string& resource,
                   monitor::Order* order) {
  auto providers = failover::read_resource(tree, resource).dependencies;
  std::set<std::string> listed(providers.begin(), providers.end());
  // No built-in type needs the values of unrelated programs, and a group may have a thousand of them.
  const bool built_in = is_builtin_type(tree.get(resource_path(resource), resource::Type));
  for (const auto& other : built_in ? without_programs : group)
    if (listed.insert(other).second) providers.push_back(other);
  if (!listed.contains(resource)) providers.push_back(resource);
  for (const auto& provider : providers) {
    auto* p = order->add_providers();
    p->set_name(provider);
    p->set_value(tree.get(resource_path(provider), resource::Type));
    for (const auto& item : tree.get(resource_path(provider), resource::Published)) p->add_list(item);
  }
}

}  // namespace

bool may_own(const Tree& tree, const std::string& resource, const std::string& node) {
  const auto possible = tree.get(resource_path(resource), resource::PossibleOwners);
  return possible.empty() || is_in(node, possible);
}

std::vector<std::string> names_of(const std::vector<ReadinessProblem>& readiness_problems) {
  std::vector<std::string> out;
  size_t bytes = 0;
  for (const auto& readiness_problem : readiness_problems) {
    if (readiness_problem.resource.empty() || (!out.empty() && out.back() == readiness_problem.resource))
      continue;
    bytes += readiness_problem.resource.size();
    if (bytes > names_bytes_max) break;
    out.push_back(readiness_problem.resource);
  }
  return out;
}

// "RESOURCE/WHY": names have no slash.
std::vector<std::string> reasons_of(const std::vector<ReadinessProblem>& readiness_problems) {
  std::vector<std::string> out;
  for (size_t i = 0; i < std::min(readiness_problems.size(), reasons_kept); ++i)
    out.push_back(readiness_problems[i].resource + "/" + readiness_problems[i].why);
  return out;
}

std::vector<ReadinessProblem> read_readiness_problems(const Tree& tree, const std::string& node_key) {
  return parse_readiness_problems(tree.get(node_key, node::ReadinessProblems));
}

std::vector<ReadinessProblem> parse_readiness_problems(const std::vector<std::string>& reasons) {
  std::vector<ReadinessProblem> out;
  for (const auto& text : reasons)
    if (const size_t slash = text.find('/'); slash != std::string::npos)
      out.push_back({text.substr(0, slash), text.substr(slash + 1)});
  return out;
}

std::vector<std::string> readiness_warnings(const Tree& tree, const std::string& node_key,
                                            const std::vector<ReadinessProblem>& readiness_problems) {
  const std::string name = tree.get(node_key, node::Name);
  std::vector<std::string> out;
  std::map<std::string, std::vector<std::string>> groups;  // by reason
  for (const auto& [resource, why] : readiness_problems) {
    if (resource.empty()) {
      out.push_back("node '" + name + "': " + why);
      continue;
    }
    const std::string group = tree.get(resource_path(resource), resource::Group);
    const NodeId owner{tree.get(group_path(group), group::Owner)};
    if (group.empty() || !may_own(tree, resource, name) || node_path(owner) == node_key) continue;
    auto& concerned = groups[why];
    if (!is_in(group, concerned)) concerned.push_back(group);
  }
  for (const auto& [why, concerned] : groups)
    out.push_back(fmt::format("node '{}' cannot run {}: {}", name, some_of(concerned), why));
  return out;
}

std::vector<monitor::Order> preflight_orders(const Tree& tree, NodeId node, const std::string& group) {
  std::vector<monitor::Order> out;
  const std::string node_here = node_name(tree, node);
  const auto groups =
      group.empty() ? failover::index_groups(tree) : failover::GroupIndex{{group, tree.resources_of(group)}};
  auto without_programs = groups;
  for (auto& entry : without_programs)
    std::erase_if(entry.second, [&](const auto& name) {
      return traits_of(tree.get(resource_path(name), resource::Type)).provides_no_files;
    });
  for (const auto& name : group.empty() ? tree.children("resources") : tree.resources_of(group)) {
    const std::string path = resource_path(name), its_group = tree.get(path, resource::Group);
    const auto state = resource_state(tree, name, NodeSet::of(node));
    const bool idle = state == ResourceState::offline || state == ResourceState::failed;
    if (!idle || !may_own(tree, name, node_here)) continue;
    if (group.empty() && failover::is_parallel(tree, its_group)) continue;  // Its instance is checked.
    monitor::Order& order = out.emplace_back();
    order.set_resource(name);
    order.set_type(tree.get(path, resource::Type));
    add_parameters(tree, name, &order);
    if (!published_value(tree.get(path, resource::Published), published_name::unreachable).empty())
      add_parameter("IsSilent", "1", &order);
    if (order.type() == systemd_unit::type_name) {  // for its hints
      const Tree::Key& key = tree.key(group_path(its_group));
      add_parameter("Group", key.text(group::InstanceOf, its_group), &order);
      if (const NodeId owner{key.get(group::Owner)}; !owner.is_none() && owner != node)
        add_parameter("Owner", node_name(tree, owner), &order);
    }
    add_providers(tree, failover::resources_in(groups, its_group),
                  failover::resources_in(without_programs, its_group), name, &order);
  }
  return out;
}

}  // namespace holdfast::core
