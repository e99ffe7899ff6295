#include "simulation/services.h"

#include <algorithm>

#include "base/strings.h"
#include "model/schema/objects.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "simulation/client.h"

namespace holdfast::sim {
namespace {

std::optional<uint64_t> number_if_set(const core::Tree::Key& key, std::string_view name) {
  return key.find(name) == nullptr ? std::nullopt : std::optional(key.number(name));
}

std::set<int> nodes_in(const core::Tree::Key& key, std::string_view name) {
  std::set<int> nodes;
  for (const NodeId node : NodeSet(key.number(name))) nodes.insert(static_cast<int>(node.value));
  return nodes;
}

void add_providers(const core::Tree& tree, const std::string& resource, std::set<std::string>* providers) {
  for (const auto& name : tree.list(core::resource_path(resource), "Dependencies"))
    if (providers->insert(name).second) add_providers(tree, name, providers);
}

// Another resource keeps its former address until it is restarted.
bool has_taken_address(const core::Tree& tree, const std::string& resource) {
  const std::string address = tree.text(core::parameters_path(resource), "Address");
  return !address.empty() && std::ranges::any_of(tree.children("resources"), [&](const std::string& other) {
    return is_in("Address=" + address, tree.list(core::resource_path(other), "FormerClaims"));
  });
}

}  // namespace

uint64_t Services::earliest_wall_ms() const {
  uint64_t earliest = UINT64_MAX;
  for (int node = 1; node <= world_.nodes(); ++node)
    earliest = std::min(earliest, world_.machine(node).wall_ms());
  return earliest;
}

Duration Services::wall_clock_spread() const {
  uint64_t latest = 0;
  for (int node = 1; node <= world_.nodes(); ++node)
    latest = std::max(latest, world_.machine(node).wall_ms());
  return Duration::milliseconds(static_cast<int64_t>(latest - earliest_wall_ms()));
}

// A mixed history sets neither TimeZone nor FailbackDays.
int Services::clocks_outside_failback_window(const core::Tree::Key& group) const {
  const auto start = number_if_set(group, "FailbackWindowStart"),
             end = number_if_set(group, "FailbackWindowEnd");
  if (!start || !end || *start == *end) return 0;
  const auto hours_since_start = [&](uint64_t hour) { return (hour + 24 - *start) % 24; };
  int count = 0;
  for (int node = 1; node <= world_.nodes(); ++node)
    if (hours_since_start(world_.machine(node).wall_ms() / 3'600'000) >= hours_since_start(*end)) ++count;
  return count;
}

Services::Resource Services::read_resource(const core::Tree& tree, const std::string& name) const {
  const core::Tree::Key& key = tree.key(core::resource_path(name));
  const std::string type = key.text("Type");
  Resource resource;
  resource.name = name;
  resource.is_storage = type == "physical-disk" || type == "filesystem";
  resource.is_disk = type == "physical-disk";
  resource.is_agent = type == "ocf-agent";
  resource.is_service = !resource.is_storage && type != "ip-address" && type != "network-name";
  if (type == "generic-program" || resource.is_agent) {
    resource.sign = Resource::Sign::program;
  } else if (type == "ip-address" && !world_.has_administrator()) {  // A changed Address may be pending.
    resource.sign = Resource::Sign::address;
    resource.address = tree.text(core::parameters_path(name), "Address");
  } else if (const std::string disk = core::disk_of(tree, name);
             type == "filesystem" && disk.starts_with("naa.600")) {
    resource.disk = world_.target(disk.substr(disk.size() - 1));
    if (resource.disk != nullptr) resource.sign = Resource::Sign::mount;
  }
  if (const std::string disk = core::disk_of(tree, name);
      disk.starts_with("naa.600") && key.text("Message").find("disk reserve") != std::string::npos)
    resource.disk_to_reserve = disk.substr(disk.size() - 1);

  add_providers(tree, name, &resource.providers);
  const auto is_wanted = [&](const std::string& other) { return core::objects::wanted_online(tree, other); };
  resource.is_wanted = is_wanted(name) && std::ranges::all_of(resource.providers, is_wanted);
  const auto possible = key.list("PossibleOwners");
  for (int node = 1; node <= world_.nodes(); ++node) {
    const core::Tree::Key& feedback = tree.key(fmt::format("resources/{}/Feedback/{}", name, node));
    const auto until = number_if_set(feedback, "Until");
    const bool is_vetoed = feedback.number("Veto") != 0 && (!until || earliest_wall_ms() < *until);
    if (is_vetoed && until) resource.has_timed_veto = true;
    if (!is_vetoed && (possible.empty() || is_in("n" + std::to_string(node), possible)))
      resource.permitted.insert(node);
  }
  resource.restart_action = key.number("RestartAction", 2);
  resource.retry_ms = number_if_set(key, "RetryPeriodOnFailure");
  resource.fails_alone = key.number("Unproven") != 0 || key.number("RestartRequest") != 0;
  resource.state = core::resource_state(tree, name);
  return resource;
}

Services::Group Services::read_group(const core::Tree& tree, const std::string& name) const {
  const core::Tree::Key& key = tree.key(core::group_path(name));
  const auto facts = core::failover::read_group(tree, name);
  Group group;
  group.name = name;
  group.definition = key.text("InstanceOf", name);
  group.required = key.list("Requires");
  group.classes = key.list("AntiAffinityClassNames");
  group.preferred = key.list("PreferredOwners");
  group.leader = key.text("SameNodeAs");
  group.apart_from = join(key.list("ApartFrom"));  // A mixed history lists at most one group.
  group.avoids = join(key.list("PreferApartFrom"));
  group.failover_threshold = number_if_set(key, "FailoverThreshold");
  group.fails_back = key.number("AutoFailbackType") != 0;
  const int clocks_outside = clocks_outside_failback_window(key);
  group.is_outside_failback_window = clocks_outside > 0;
  group.has_disputed_failback_window = clocks_outside > 0 && clocks_outside < world_.nodes();
  group.has_health_program = !key.text("HealthProgram").empty();
  group.dependencies = facts.dependencies;
  group.owner = static_cast<int>(facts.owner.value);
  if (key.text("OwnerCause") == "resource" ||
      key.text("Reason").starts_with(fmt::format("node 'n{}' has group ", key.number("PreviousOwner"))))
    group.driven_from = static_cast<int>(key.number("PreviousOwner"));
  if (const std::string reason = key.text("Reason");
      reason.starts_with("the group may not start on ") || reason.starts_with("the cluster has started; "))
    group.passed_over = static_cast<int>(key.number("PreviousOwner"));
  group.failovers = key.number("FailoverCount");
  group.failovers_since_ms = key.number("FailoverSince");
  group.failed_on = nodes_in(key, "FailedOn");
  group.tried_on = nodes_in(key, "TriedOn");
  group.move_failed_on = nodes_in(key, "MoveFailedOn");
  group.retried_on = nodes_in(key, "RetriedOn");
  group.generation = facts.generation;
  group.retries = key.number("Retries");
  group.failbacks = key.number("FailbackCount");
  group.has_failed = facts.failed;
  group.is_moving = facts.moving();
  group.may_return = !facts.return_to.is_none();
  group.awaits_reset = key.number("AwaitReset") != 0;
  group.is_exempt = facts.maintenance || facts.stuck() || !facts.repair.empty() ||
                    core::in_maintenance(tree, facts.owner) || (group.awaits_reset && !world_.together());
  for (const auto& resource : tree.resources_of(name)) {
    Resource& added = group.resources.emplace_back(read_resource(tree, resource));
    if (key.number("Retired") != 0) added.is_wanted = false;
    group.is_wanted = group.is_wanted || added.is_wanted;
    group.is_exempt =
        group.is_exempt || tree.number(core::resource_path(resource), "Maintenance") != 0 ||
        !core::failover::read_left(tree, resource).empty() || has_taken_address(tree, resource) ||
        // Without a proof that earlier NVMe writes have ended, only an administrator may start the disk.
        tree.get(core::resource_path(resource), core::resource::Message)
            .starts_with("Cannot prove that the writes");
  }
  return group;
}

void Services::refresh() {
  for (int node = 1; node <= world_.nodes(); ++node) {
    if (is_up(node) && !is_draining(node))
      up_since_.try_emplace(node, world_.time().now());
    else
      up_since_.erase(node);
  }
  const int member = world_.any_member();
  if (member == 0) return;
  const core::Core& core = *world_.service(member).core();
  const std::pair version(core.membership().view().epoch.value, core.updates().committed().value);
  // The member that knows most may be in a regroup.
  const bool is_newer = version.first > version_.first || version.second > version_.second;
  // A veto expires without an update, and a rebuild can lower both the epoch and the sequence number.
  const bool is_stale = world_.time().now() >= read_at_ + Duration::seconds(5);
  if (!is_newer && !is_stale) return;
  if (version.first != version_.first) view_seen_at_ = world_.time().now();
  version_ = version;
  read_at_ = world_.time().now();

  const core::Tree& tree = core.tree();
  groups_.clear();
  for (const auto& name : tree.children("groups"))
    if (!is_odd(name) && tree.number(core::group_path(name), "Parallel") == 0)
      groups_.emplace(name, read_group(tree, name));
  resource_names_.clear();
  for (const auto& [name, group] : groups_)
    for (const Resource& resource : group.resources) resource_names_.insert(resource.name);
  paused_.clear();
  draining_.clear();
  stopping_.clear();
  quarantined_.clear();
  for (int node = 1; node <= world_.nodes(); ++node) {
    const core::Tree::Key& key = tree.key(core::node_path(NodeId{static_cast<uint64_t>(node)}));
    if (key.number("Paused") != 0 || key.number("Stopping") != 0) paused_.insert(node);
    if (key.number("Draining") != 0) draining_.insert(node);
    if (key.number("Stopping") != 0) stopping_.insert(node);
    if (key.number("QuarantinedUntil") != 0) quarantined_.insert(node);
  }
  enforces_classes_ = tree.number("cluster", "ClusterEnforcedAntiAffinity") != 0;
  drains_on_shutdown_ = tree.number("cluster", "DrainOnShutdown", 1) != 0;
  has_margin_for_regroup_ = tree.number("cluster", "LeaseMarginMs", 300) >=
                            tree.number("cluster", "HeartbeatIntervalMs", 100) + 180;
  tolerates_late_heartbeat_ =
      tree.number("cluster", "HeartbeatTimeoutMs", 1000) + tree.number("cluster", "LeaseMarginMs", 300) >=
      5 * tree.number("cluster", "HeartbeatIntervalMs", 100);
  configured_nodes_ = static_cast<int>(tree.children("nodes").size());
  const auto seconds = [&](std::string_view name, uint64_t fallback) {
    return Duration::seconds(static_cast<int64_t>(tree.number("cluster", name, fallback)));
  };
  cold_start_wait_ = seconds("ClusterGroupWaitDelay", 120);
  dependency_timeout_ = seconds("GroupDependencyTimeout", 600);
}

const Services::Group* Services::find(const std::string& name) const {
  const auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : &found->second;
}

const Services::Group* Services::find_on(const std::string& name, int node) const {
  const Group* group = find(name);
  return group != nullptr ? group : find(fmt::format("{}@n{}", name, node));
}

const Services::Group& Services::root(const Group& group) const {
  const Group* leader = find(group.leader);
  return leader == nullptr ? group : root(*leader);
}

bool Services::share_enforced_class(const Group& a, const Group& b) const {
  return enforces_classes_ && &a != &b &&
         std::ranges::any_of(a.classes, [&](const auto& name) { return is_in(name, b.classes); });
}

bool Services::are_related(const Group& a, const Group& b) const {
  return a.leader == b.name || a.apart_from == b.name || is_in(b.definition, a.required) ||
         share_enforced_class(a, b);
}

std::vector<const Services::Group*> Services::related(const Group& group) const {
  std::vector<const Group*> found{&group};
  for (size_t i = 0; i < found.size(); ++i)
    for (const auto& [name, other] : groups_)
      if (!is_in(&other, found) && (are_related(*found[i], other) || are_related(other, *found[i])))
        found.push_back(&other);
  return found;
}

bool Services::is_up(int node) const {
  if (node < 1 || node > world_.nodes()) return false;
  const core::Core* core = world_.service(node).core();
  return core != nullptr && core->takes_part() && core->updates().ready();
}

Duration Services::uptime(int node) const {
  return up_since_.contains(node) ? world_.time().now() - up_since_.at(node) : Duration();
}

bool Services::runs(const Group& group, const Resource& resource, int node) const {
  if (node < 1 || node > world_.nodes()) return false;
  const Machine& machine = world_.machine(node);
  switch (resource.sign) {
    case Resource::Sign::program:
      return machine.runs(resource.name);
    case Resource::Sign::address:
      return machine.answers_for(resource.address);
    case Resource::Sign::mount:
      return machine.mounted(*resource.disk);
    case Resource::Sign::none:
      break;
  }
  return node == group.owner && is_up(node) && resource.state == core::ResourceState::online;
}

int Services::node_of(const Group& group) const {
  for (int node = 1; group.is_wanted && node <= world_.nodes(); ++node)
    if (std::ranges::all_of(group.resources, [&](const Resource& resource) {
          return !resource.is_wanted || runs(group, resource, node);
        }))
      return node;
  return 0;
}

bool Services::has_program_on(const Group& group, int node) const {
  return std::ranges::any_of(group.resources, [&](const Resource& resource) {
    return resource.sign == Resource::Sign::program && runs(group, resource, node);
  });
}

bool Services::is_broken(const Resource& resource, int node) const {
  if (node < 1 || node > world_.nodes()) return false;
  const auto& broken = world_.machine(node).cannot_start;
  return broken.contains(resource.name) ||
         std::ranges::any_of(resource.providers, [&](const auto& name) { return broken.contains(name); });
}

bool Services::is_broken(const Group& group, int node) const {
  return std::ranges::any_of(group.resources, [&](const Resource& resource) {
    return resource.is_wanted && is_broken(resource, node);
  });
}

bool Services::required_groups_run(const Group& group, int node) const {
  return std::ranges::all_of(group.required, [&](const std::string& name) {
    const Group* required = find_on(name, node);
    return required != nullptr && node_of(*required) != 0 && !required->has_failed &&
           std::ranges::all_of(required->resources, &Resource::is_wanted);
  });
}

bool Services::permits(const Group& group, int node) const {
  if (!is_up(node) || (group.is_instance() && node != group.owner) || !required_groups_run(group, node))
    return false;
  if (!std::ranges::all_of(group.resources,
                           [&](const Resource& one) { return one.permitted.contains(node); }))
    return false;
  return std::ranges::none_of(groups_, [&](const auto& entry) {
    const Group& other = entry.second;
    return (group.apart_from == other.name || share_enforced_class(group, other)) && other.is_wanted &&
           (other.owner == node || root(other).owner == node);
  });
}

}  // namespace holdfast::sim
