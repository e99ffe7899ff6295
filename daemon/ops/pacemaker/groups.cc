// Joins the resources that must run together into groups, and chooses the owners and checks of each group.
#include <algorithm>
#include <utility>

#include "model/properties/fields.h"
#include "model/properties/ip_text.h"
#include "ops/pacemaker/graph.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

using Indexes = std::vector<size_t>;

std::map<size_t, Indexes> sets_of(Partition& partition, size_t size) {
  std::map<size_t, Indexes> sets;
  for (size_t i = 0; i < size; ++i) sets[partition.find(i)].push_back(i);
  return sets;
}

std::vector<int> summed_scores(const Translation& t, const Indexes& members) {
  std::vector<int> sums(t.nodes.size());
  for (const size_t i : members)
    std::ranges::transform(sums, t.resources[i].scores, sums.begin(), add_scores);
  return sums;
}

// In Pacemaker, any negative sum bans a node.
NodeMask allowed_nodes(const Translation& t, const Indexes& members) {
  const bool opt_in = !parse_boolean(value_of(t.properties, "symmetric-cluster"), true);
  NodeMask allowed = t.all_nodes();
  for (const size_t i : members) {
    const Resource& resource = t.resources[i];
    if (opt_in && resource.is_imported() && !resource.id.empty()) allowed &= resource.named;
    if (resource.exclusive.any()) allowed &= resource.exclusive;
  }
  const auto sums = summed_scores(t, members);
  for (size_t node = 0; node < sums.size(); ++node)
    if (sums[node] < 0) allowed.reset(node);
  return allowed;
}

// `group online` starts all resources of a group. A disabled resource and its dependents therefore form a
// group of their own, which follows the rest.
void separate_disabled(Translation& t) {
  std::vector<Indexes> dependents(t.resources.size());
  for (const Link& link : t.links)
    if (link.stops_dependent()) dependents[link.provider].push_back(link.dependent);
  Indexes open;
  for (size_t i = 0; i < t.resources.size(); ++i)
    if (t.resources[i].is_disabled) open.push_back(i);
  for (size_t next = 0; next < open.size(); ++next)
    for (const size_t i : dependents[open[next]])
      if (!std::exchange(t.resources[i].is_disabled, true)) open.push_back(i);
  for (Link& link : t.links) {
    const Resource& dependent = t.resources[link.dependent];
    if (link.colocates() && dependent.clone == nullptr && dependent.is_disabled &&
        !t.resources[link.provider].is_disabled)
      link.kind = Link::Kind::together;
  }
}

void report_disabled(Translation& t, Group& group) {
  group.is_disabled = std::ranges::all_of(
      group.resources, [&](size_t i) { return t.resources[i].is_disabled || t.resources[i].id.empty(); });
  for (const size_t i : group.resources) {
    const Resource& resource = t.resources[i];
    if (!resource.is_disabled) continue;
    if (group.is_disabled)
      resource.entry->differ(fmt::format(
          "The resource is disabled, and stays stopped until you run: holdfast group online {}", group.name));
    else
      resource.entry->lose(fmt::format(
          "The resource is disabled, but starts with its group. Stop it with: holdfast resource offline {}",
          resource.name));
  }
}

// Returns the allowed nodes of each resource. A colocated resource with fewer nodes than its primary stays
// in a group of its own, so that the primary keeps all its nodes.
std::vector<NodeMask> join_resources(const Translation& t, Partition* partition) {
  for (const Link& link : t.links)
    if (link.kind == Link::Kind::same_group) partition->join(link.dependent, link.provider);
  for (size_t i = 0; i < t.resources.size(); ++i)
    for (const size_t below : t.resources[i].storage_below) partition->join(i, below);
  std::vector<NodeMask> allowed(t.resources.size());
  for (const auto& [first, members] : sets_of(*partition, t.resources.size())) {
    const NodeMask nodes = allowed_nodes(t, members);
    for (const size_t i : members) allowed[i] = nodes;
  }
  for (const Link& link : t.links) {
    const Resource& dependent = t.resources[link.dependent];
    const Resource& primary = t.resources[link.provider];
    if (link.kind != Link::Kind::together || dependent.clone != nullptr || primary.clone != nullptr) continue;
    if (dependent.is_disabled != primary.is_disabled) continue;
    if ((allowed[link.provider] & ~allowed[link.dependent]).none() || !dependent.is_imported() ||
        !primary.is_imported())
      partition->join(link.dependent, link.provider);
  }
  return allowed;
}

void set_owners(Translation& t, Group& group, const Indexes& members) {
  Resource& first = t.resources[group.resources.front()];
  const bool opt_in = !parse_boolean(value_of(t.properties, "symmetric-cluster"), true);
  if (group.owners.none() && (t.knows_all_nodes || opt_in)) {
    first.entry->lose(
        fmt::format("The constraints allow no node for group {}. Holdfast allows all nodes.", group.name));
    group.owners = t.all_nodes();
  } else if (group.owners != t.all_nodes() || (opt_in && !t.knows_all_nodes)) {
    // The possible owners of one resource limit the whole group.
    first.settings.set_list(core::resource::PossibleOwners, t.node_names(group.owners));
    if (std::ranges::any_of(members, [&](size_t i) {
          return i != members.front() &&
                 std::ranges::any_of(t.resources[i].scores, [](int score) { return score < 0; });
        }))
      first.entry->differ(fmt::format("A ban of one member applies to the whole group {}.", group.name));
  }
}

void set_preferences(const Translation& t, Group& group, const Indexes& members) {
  const auto scores = summed_scores(t, members);
  Indexes nodes;
  for (size_t node = 0; node < scores.size(); ++node)
    if (group.owners[node]) nodes.push_back(node);
  std::ranges::stable_sort(nodes, [&](size_t a, size_t b) { return scores[a] > scores[b]; });
  if (nodes.empty()) return;
  const int lowest = t.knows_all_nodes ? std::max(0, scores[nodes.back()]) : 0;
  std::vector<std::string> preferred;
  for (const size_t node : nodes)
    if (scores[node] > lowest) preferred.push_back(t.nodes[node].name);
  group.settings.set_list(core::group::PreferredOwners, preferred);

  int stickiness = 0;
  for (const size_t i : members)
    stickiness = add_scores(stickiness, parse_score(value_of(t.resources[i].meta, "resource-stickiness")));
  const int lead = scores[nodes[0]] - (nodes.size() > 1 ? scores[nodes[1]] : 0);
  if (!preferred.empty() && lead > std::max(stickiness, 0))
    group.settings.set(core::group::AutoFailbackType, "Allow");
}

void set_priority(const Translation& t, Group& group) {
  int priority = 0;
  for (const size_t i : group.resources)
    priority = add_scores(priority, parse_score(value_of(t.resources[i].meta, "priority")));
  if (priority != 0) group.settings.set(core::group::Priority, priority > 0 ? "High" : "Low");
}

std::string probe_command(const Probe& probe) {
  if (probe.hosts.empty()) return fmt::format("grep -qx 1 /sys/class/net/{}/carrier", probe.interface);
  std::string command;
  for (const auto& host : probe.hosts) append_item(command, " || ", "ping -q -c 1 -W 1 " + host);
  return "(" + command + ")";
}

void set_probes(Translation& t, Group& group, const Indexes& members) {
  constexpr size_t probe_hosts_max = 16;
  std::map<std::string, std::set<Entry*>> wanted;
  for (const size_t i : members)
    for (const auto& [attribute, entries] : t.resources[i].probes)
      wanted[attribute].insert(entries.begin(), entries.end());
  const auto address = std::ranges::find_if(group.resources, [&](size_t i) {
    return t.resources[i].settings.type() == core::ip_address::type_name;
  });
  std::string program;
  size_t pings = 0;
  for (const auto& [attribute, entries] : wanted) {
    const Probe& probe = t.probes.at(attribute);
    const std::string command = probe_command(probe);
    if (!t.cib.spend(probe.hosts.size(), command.size() + program.size())) return;
    std::string result;
    if (address != group.resources.end() &&
        !t.resources[*address].settings.has(core::ip_address::ProbeHosts) && !probe.hosts.empty() &&
        probe.hosts.size() <= probe_hosts_max && std::ranges::all_of(probe.hosts, [](const auto& host) {
          return core::objects::parse_ip(host).has_value();
        })) {
      t.resources[*address].settings.set_list(core::ip_address::ProbeHosts, probe.hosts);
      result =
          fmt::format("Becomes ProbeHosts of {}, which are pinged through the interface of that address.",
                      t.resources[*address].name);
    } else if (!group.parallel && group.settings.set(core::group::HealthProgram, program + command)) {
      program += command + " && ";
      pings += probe.hosts.size();
      result = fmt::format("Becomes HealthProgram of group {}.", group.name);
    }
    for (Entry* entry : entries) {
      if (result.empty()) {
        entry->lose(fmt::format("Group {} cannot have this check.", group.name));
        continue;
      }
      entry->take(result);
      entry->differ("The group moves only if another node passes the check. Otherwise it keeps running.");
    }
  }
  // The interval is also the timeout, and each ping may take a second.
  if (pings + 2 > core::group::HealthInterval.fallback)
    group.settings.set_time(core::group::HealthInterval, (pings + 2) * 1000);
}

void report_clone(const Resource& member, const Group& group) {
  Entry& entry = *member.clone;
  entry.take(fmt::format("Becomes the parallel group {}.", group.name));
  const std::string& limit = value_of(member.meta, "clone-max");
  if (!limit.empty() && parse_score(limit) < std::max(2, static_cast<int>(group.owners.count())))
    entry.lose("A parallel group runs on all its possible owners, despite clone-max.");
  if (parse_score(value_of(member.meta, "clone-min")) > 0)
    entry.lose("Dependent groups do not wait for clone-min instances.");
  if (parse_boolean(value_of(member.meta, "notify"), false)) entry.lose("The agent gets no notifications.");
  if (parse_boolean(value_of(member.meta, "ordered"), false))
    entry.lose("The instances start at the same time, despite ordered=true.");
}

void name_group(Translation& t, Group& group, NamePool* names) {
  const auto in_group = std::ranges::find_if(group.resources, [&](size_t i) {
    const Element* container = t.resources[i].container;
    if (container == nullptr || container->name != "group") return false;
    // The running part of a group keeps the name.
    return !t.resources[i].is_disabled ||
           t.resources[t.members.at(container->id()).resources.front()].is_disabled;
  });
  const Element* source = in_group == group.resources.end() ? nullptr : t.resources[*in_group].container;
  group.name = names->take(source != nullptr ? source->id() : t.resources[group.resources.front()].name);
  if (source != nullptr && !source->get("description").empty())
    group.settings.set(core::group::Description, source->get("description"));
  for (const size_t i : group.resources)
    if (const Element* container = t.resources[i].container;
        container != nullptr && container->name == "group")
      t.report.find(container->id())
          ->take(fmt::format("Becomes {}group {}.", container == source ? "" : "a part of ", group.name));
}

}  // namespace

void form_groups(Translation& t) {
  separate_disabled(t);
  Partition partition(t.resources.size());
  const auto allowed = join_resources(t, &partition);
  NamePool names;
  for (const auto& [first, members] : sets_of(partition, t.resources.size())) {
    Group& group = t.groups.emplace_back();
    group.owners = t.all_nodes();
    for (const size_t i : members) {
      Resource& resource = t.resources[i];
      resource.group = t.groups.size() - 1;
      group.owners &= allowed[i];
      if (!resource.is_imported()) continue;
      group.resources.push_back(i);
      group.has_unguarded_data |= resource.has_unguarded_data;
    }
    if (group.resources.empty()) continue;
    group.settings.set_number(core::group::PersistentState, 0);
    name_group(t, group, &names);
    report_disabled(t, group);
    set_owners(t, group, members);
    const Resource& leading = t.resources[group.resources.front()];
    group.parallel = leading.clone != nullptr;
    if (group.parallel) {
      group.settings.set_number(core::group::Parallel, 1);
      report_clone(leading, group);
    } else {
      set_preferences(t, group, members);
    }
    set_priority(t, group);
    set_probes(t, group, members);
  }
}

}  // namespace holdfast::pacemaker
