#include "core/status/status.h"

#include <algorithm>
#include <map>

#include "base/text/shell_word.h"
#include "build_config.h"
#include "core/failover/placement/failover_time.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/fencing/fencing_status.h"
#include "core/status/connectivity_status.h"
#include "core/status/resource_notices.h"
#include "core/status/witness_status.h"
#include "model/codes/released_text.h"
#include "model/condition/holds.h"
#include "model/health/problem_list.h"
#include "model/lun/store.h"
#include "model/properties/api_property.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/timing.h"
#include "model/relations/parallel.h"
#include "model/schema/conflicts.h"
#include "model/schema/objects.h"
#include "model/schema/shown_state.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"
#include "model/state/readiness.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

using namespace objects;

using Properties = google::protobuf::RepeatedPtrField<api::Property>;
using Texts = google::protobuf::RepeatedPtrField<std::string>;

// Adds all settable properties with their defaults, and reserved properties that have a value.
void add_properties(const Tree& tree, const std::string& key, Scope scope, std::string_view type,
                    Properties* out) {
  for (const auto& p : all_properties()) {
    if (p.scope != scope || p.type != (scope == Scope::parameter ? type : std::string_view())) continue;
    const Value* value = tree.find_value(key, p.name);
    if (!value && p.access != PropertyAccess::open) continue;
    add_api_property(p.name, value ? *value : default_value(p), out);
  }
}

// Adds the parameters of custom plug-ins.
void add_unknown_parameters(const Tree& tree, const std::string& key, std::string_view type,
                            Properties* out) {
  const auto* parameters = tree.find(key);
  if (!parameters) return;
  for (const auto& [name, value] : parameters->values) {
    const Property* p = find_property(Scope::parameter, type, name);
    if (!p) add_api_property(name, value, out);
  }
}

void copy_list(const std::vector<std::string>& from, Texts* to) {
  for (const auto& item : from) *to->Add() = item;
}

bool is_left_alone(const Tree& tree, const std::string& key) {
  return tree.get(key, cluster::Maintenance);
}

struct NodeText {
  int32_t state;
  const char* text;
};
NodeText node_state(const Tree& tree, NodeSet members, const NodeRecord& node) {
  if (!members.contains(node.id)) return {1, "Down"};
  return tree.get(node.key, node::Paused) ? NodeText{2, "Paused"} : NodeText{0, "Up"};
}

bool owns_groups(const Tree& tree, NodeId node) {
  const auto groups = tree.children("groups");
  return std::any_of(groups.begin(), groups.end(), [&](const auto& name) {
    return tree.get(group_path(name), group::Owner) == node.value && !failover::is_instance(tree, name);
  });
}

// The warning about a node that is down covers its instances.
bool is_absent_instance(const Tree& tree, NodeSet members, const std::string& group) {
  if (!failover::is_instance(tree, group)) return false;
  const NodeId owner{tree.get(group_path(group), group::Owner)};
  return !members.contains(owner) && !in_maintenance(tree, owner);
}

void fill_relations(const Tree& tree, failover::RelationState& related, api::GroupStatus* group,
                    api::Status* status) {
  const std::string& name = group->name();
  group->set_parallel(failover::is_parallel(tree, name));
  group->set_instance_of(tree.get(group_path(name), group::InstanceOf));
  if (group->parallel() || !group->instance_of().empty()) group->clear_failover_ms();
  if (group->state() == static_cast<int32_t>(GroupState::offline) && failover::should_run(tree, name))
    if (const auto cause = related.start_hindrance(name)) {
      group->set_reason(cause->text());
      group->clear_reason_time_ms();
    }
  if (const std::string other = related.unwanted_neighbour(name);
      !other.empty() && group->moving_to().empty())
    warn(status, warning::groups_not_apart, {.group = name},
         fmt::format("groups '{}' and '{}' should run apart, but share node '{}'", name, other,
                     group->owner()),
         fmt::format("Show the cause with: holdfast why group {}", shell_word(name)));
}

std::string maintenance_warning(const Tree& tree, const NodeRecord& node, bool member) {
  const std::string head = "node '" + node.name + "' is ", end = maintenance_end(tree, node.id);
  if (member)
    return fmt::format("{}in maintenance {}: its groups do not fail over, even if the node dies", head, end);
  return fmt::format(
      "{}away in maintenance {}. Its groups show their last state and do not fail over. If the machine is "
      "switched off, run: holdfast node maintenance {} --off --force",
      head, end, node.name);
}

void warn_of_few_node_ids(const Tree& tree, api::Status* status) {
  constexpr uint64_t spare_ids_min = 8;
  const uint64_t used = std::min(next_node_id(tree) - 1, nodes_max);
  if (nodes_max - used >= spare_ids_min) return;
  warn(status, warning::node_ids_low, {},
       fmt::format("the cluster has {} of its {} node ids left. Each added or replaced node uses a new id, "
                   "so plan the move to a new cluster",
                   nodes_max - used, nodes_max),
       "Save the configuration with: holdfast cluster export");
}

void fill_nodes(const Tree& tree, NodeSet members, NodeId quorum_owner, api::Status* status) {
  for (const auto& node : all_nodes(tree)) {
    auto* out = status->add_nodes();
    auto [state, text] = node_state(tree, members, node);
    out->set_id(static_cast<uint32_t>(node.id.value));
    out->set_name(node.name);
    out->set_state(state);
    out->set_state_text(text);
    copy_list(tree.get(node.key, node::Addresses), out->mutable_addresses());
    out->set_quorum_owner(node.id == quorum_owner);
    bool enrolled = !tree.get(node.key, node::Fingerprint).empty();
    const bool stopping = tree.get(node.key, node::Stopping);
    out->set_maintenance_until_ms(tree.get(node.key, node::MaintenanceUntil));
    out->set_backup_time_ms(tree.get(node.key, node::BackupTime));
    if (const std::string why = tree.get(node.key, node::BackupProblem);
        !why.empty() && tree.get("cluster", cluster::BackupKeep) != 0)
      warn(status, warning::backup_failed, {.node = node.name},
           fmt::format("the last backup of node '{}' failed: {}", node.name, why),
           "Read its log with: journalctl -u holdfast-backup");
    if (in_maintenance(tree, node.id))
      warn(status, state != 1 ? warning::node_maintenance : warning::node_away, {.node = node.name},
           maintenance_warning(tree, node, state != 1),
           state != 1 ? fmt::format("Leave maintenance with: holdfast node maintenance {} --off", node.name)
                      : "");
    else if (state == 1 && enrolled)
      warn(status, stopping ? warning::node_stopped : warning::node_down, {.node = node.name},
           fmt::format("node '{}' is down{}", node.name, stopping ? ": it was stopped" : ""),
           stopping ? "Start it there with: systemctl start holdfastd. If it already runs, use: holdfast "
                      "cluster check"
                    : "");
    out->set_protection(tree.get(node.key, node::Protection));
    copy_list(tree.get(node.key, node::ProtectionCodes), out->mutable_protection_codes());
    const Protection codes = protection_of(*out);
    if (codes.contains(protection::watchdog_stays_armed))
      warn(status, warning::watchdog_stays_armed, {.node = node.name},
           fmt::format(
               "the watchdog of node '{}' cannot be disarmed, so stopping holdfastd resets the machine",
               node.name),
           "Load the driver with nowayout=0");
    if (codes.contains(protection::watchdog_missing))
      warn(status, warning::watchdog_missing, {.node = node.name},
           fmt::format("node '{}' has no watchdog: the device set in /etc/holdfast/holdfast.toml does not "
                       "exist, or may never reset the node",
                       node.name),
           "Load its driver if it is missing. Then repeat 'holdfast setup', and restart holdfastd");
    const auto readiness_problems = read_readiness_problems(tree, node.key);
    for (const auto& [resource, why] : readiness_problems) {
      auto* readiness_problem = out->add_readiness_problems();
      readiness_problem->set_resource(resource);
      readiness_problem->set_why(why);
      if (resource.empty()) readiness_problem->set_subject(released_subject(why));
    }
    if (state != 1)
      for (auto& text : readiness_warnings(tree, node.key, readiness_problems))
        warn(status, warning::node_not_ready, {.node = node.name}, std::move(text));
    if (state != 1) add_readiness_notes(tree, node.id, status);
    if (const auto old = old_monitor_text(tree, node.id); !old.empty() && state != 1)
      *status->add_findings() =
          make_warning(finding::old_monitor, {.node = node.name}, old, old_monitor_remedy);
    if (!enrolled)
      warn(status, warning::node_not_joined, {.node = node.name},
           fmt::format("node '{}' has not joined yet", node.name),
           "On that host, run: holdfast cluster join TOKEN");
    if (stopping && state != 1)
      warn(status, warning::node_leaving, {.node = node.name},
           fmt::format("node '{}' is leaving the cluster", node.name));
    if (tree.get(node.key, node::Draining) && state != 1 && owns_groups(tree, node.id))
      warn(status, warning::node_draining, {.node = node.name},
           fmt::format("node '{}' is being drained", node.name));
  }
}

void warn_group(const Tree& tree, NodeSet members, const std::string& name, GroupState state,
                const std::vector<std::string>& resources, const std::string& reason, api::Status* status) {
  std::string key = group_path(name);
  bool wanted = tree.number(key, group::PersistentState) != 0;
  const std::string next = "Show the details with: holdfast why group " + shell_word(name);
  const bool has_cause = state != GroupState::online && state != GroupState::failed &&
                         warn_of_blocked_start(tree, members, name, resources, status);
  if (state == GroupState::failed) {
    warn(status, warning::group_failed, {.group = name}, with_reason("group '" + name + "' failed", reason),
         next);
  } else if (wanted && !has_cause && state == GroupState::offline &&
             std::ranges::any_of(resources,
                                 [&](const auto& resource) { return wanted_online(tree, resource); })) {
    warn(status, warning::group_offline, {.group = name},
         with_reason(fmt::format("group '{}' should be online, but is offline", name), reason), next);
  } else if (wanted && !has_cause && state == GroupState::partial_online) {
    warn(status, warning::group_partly_online, {.group = name},
         with_reason(fmt::format("group '{}' is only partly online", name), reason), next);
  }
  NodeId owner{tree.get(key, group::Owner)};
  if (const auto repair = failover::read_group(tree, name).repair; !repair.empty())
    warn(status, warning::group_under_repair, {.group = name},
         fmt::format("group '{}' runs only {}, for a repair on '{}'", name, quoted_list(repair),
                     node_name(tree, owner)),
         fmt::format("Continue with: holdfast group online {}", name));
  if (wanted && members.contains(owner) && !possible_owners(tree, resources).contains(owner))
    warn(status, warning::group_misplaced, {.group = name},
         fmt::format("group '{}' is on '{}', which is not a possible owner", name, node_name(tree, owner)),
         fmt::format("Move it with: holdfast group move {}", shell_word(name)));
}

std::string first_failure(const Tree& tree, NodeSet members, const std::vector<std::string>& resources) {
  for (const auto& name : resources)
    if (const auto [state, message] = shown_resource(tree, members, name); state == ResourceState::failed)
      return with_reason(fmt::format("resource '{}' failed", name), message);
  return {};
}

void fill_groups(const Tree& tree, NodeSet members, bool properties, api::Status* status) {
  const auto index = failover::index_groups(tree);
  const Timing timing = timing_from(tree);
  const failover::Relations relations(tree);
  // The status has no clock, and so ignores vetoes that have an end.
  failover::RelationState related(tree, relations, members, UINT64_MAX - 1);
  for (const auto& name : tree.children("groups")) {
    if (is_absent_instance(tree, members, name)) continue;
    std::string key = group_path(name);
    auto* out = status->add_groups();
    const auto& resources = failover::resources_in(index, name);
    const GroupState state = shown_group_state(tree, members, name, resources);
    NodeId owner{tree.get(key, group::Owner)}, to{tree.get(key, group::MoveTo)};
    out->set_name(name);
    out->set_state(static_cast<int32_t>(state));
    out->set_state_text(std::string(to_string(state)));
    if (!owner.is_none()) out->set_owner(node_name(tree, owner));
    out->set_generation(tree.get(key, group::Generation));
    if (!to.is_none()) out->set_moving_to(node_name(tree, to));
    copy_list(tree.get(key, group::PreferredOwners), out->mutable_preferred_owners());
    if (properties) add_properties(tree, key, Scope::group, {}, out->mutable_properties());
    copy_list(resources, out->mutable_resources());
    out->set_reason(tree.get(key, group::Reason));
    if (const auto& move = tree.key(fmt::format("{}/History/{}", key, out->generation()));
        move.get(history::Reason) == out->reason())
      out->set_reason_time_ms(move.get(history::Time));
    if (tree.get(key, group::Failed)) {
      out->set_reason_time_ms(tree.get(key, group::FailedSince));
    } else if (state == GroupState::failed) {  // The stored reason is that of the last move.
      out->set_reason(first_failure(tree, members, resources));
      out->clear_reason_time_ms();
    }
    if (tree.get(key, group::OwnerCauseGeneration) == out->generation())
      out->set_owner_cause(tree.get(key, group::OwnerCause));
    out->set_maintenance(is_left_alone(tree, key));
    if (members.contains(owner) && !in_maintenance(tree, owner) && members.size() > 1)
      if (const auto time = expected_failover(tree, timing, resources))
        out->set_failover_ms(static_cast<uint32_t>(std::min<int64_t>(time->ms(), UINT32_MAX)));
    if (state == GroupState::offline && members.contains(owner) && failover::should_run(tree, name))
      if (const auto awaited =
              failover::awaited_group(tree, failover::read_group(tree, name), members, {}, UINT64_MAX - 1);
          !awaited.empty()) {
        out->set_reason(
            failover::Hindrance{failover::Hindrance::Kind::dependency, awaited,
                                std::string(to_string(derive_group_state(tree, awaited, members)))}
                .text());
        out->clear_reason_time_ms();
      }
    if (relations.contains(name)) fill_relations(tree, related, out, status);
    add_outage(tree, *out, status);
    // Each instance has its own warnings.
    if (!out->parallel() || state == GroupState::offline)
      warn_group(tree, members, name, state, resources,
                 state == GroupState::failed || out->reason_time_ms() == 0 ? out->reason() : "", status);
    for (const auto& resource : failover::unordered_exports(tree, resources))
      warn(status, warning::address_order, {.resource = resource},
           fmt::format("no address depends on export '{}', so its clients may get errors during a move",
                       resource),
           fmt::format("Add '{}' to the Dependencies of the address", resource));
    if (auto warning = failover::failback_window_warning(name, tree.key(key)); !warning.empty())
      warn(status, warning::failback_window_incomplete, {.group = name}, std::move(warning));
  }
}

void warn_resource(const Tree& tree, const api::ResourceStatus& resource, api::Status* status) {
  const std::string& name = resource.name();
  add_resource_notices(resource, status);
  if (const auto notice = published_value(resource.published(), published_name::warning); !notice.empty())
    warn(status, warning::resource_notice, {.resource = name}, "resource '" + name + "': " + notice);
  if (!published_value(resource.published(), published_name::unreachable).empty())
    warn(status, warning::resource_notice, {.resource = name}, silent_disk_text(name),
         "Check its paths with: multipath -ll");
  if (const auto problem = published_value(resource.published(), published_name::start_problem);
      !problem.empty()) {
    const std::string owner = node_name(tree, NodeId{tree.get(group_path(resource.group()), group::Owner)});
    warn(status, warning::start_would_fail, {owner, resource.group(), name},
         fmt::format("resource '{}' runs on '{}', but may not start again: {}", name, owner, problem));
  }
  if (!resource.pending_changes().empty())
    warn(status, warning::changes_pending, {.resource = name},
         fmt::format("resource '{}' still runs with the old value of {}", name,
                     join(resource.pending_changes())),
         fmt::format("Apply the change with: holdfast resource restart {}", name));
  if (resource.state() != static_cast<int32_t>(ResourceState::failed)) return;
  const WarningSubject subject{node_name(tree, NodeId{tree.get(group_path(resource.group()), group::Owner)}),
                               resource.group(), name};
  std::string failure =
      with_reason(fmt::format("resource '{}' failed on '{}'", name, subject.node), resource.message());
  if (failure.ends_with('.')) failure.pop_back();
  if (const std::string command = leave_maintenance_command(tree, name);
      !command.empty() && !published_value(resource.published(), published_name::failed_check).empty())
    return warn(status, warning::resource_failed, subject, failure, "To start it again, run: " + command);
  if (!failover::is_unproven(tree, name))
    return warn(status, warning::resource_failed, subject, failure,
                fmt::format("Show the details with: holdfast why resource {}", shell_word(name)));
  warn(status, warning::new_resource_failed, subject,
       fmt::format("new {}. Group '{}' runs without it", failure, subject.group),
       fmt::format("Correct it, then run: holdfast resource restart {}", name));
}

void fill_resources(const Tree& tree, NodeSet members, bool properties, api::Status* status) {
  for (const auto& name : tree.children("resources")) {
    std::string key = resource_path(name), type = tree.get(key, resource::Type),
                group = tree.get(key, resource::Group);
    if (is_absent_instance(tree, members, group)) continue;
    auto* out = status->add_resources();
    const auto [state, message] = shown_resource(tree, members, name);
    out->set_name(name);
    out->set_type(type);
    out->set_group(group);
    out->set_state(static_cast<int32_t>(state));
    out->set_state_text(std::string(to_string(state)));
    const uint64_t generation = tree.get(group_path(group), group::Generation);
    // A report from an earlier generation is obsolete.
    if (tree.get(key, resource::StateGeneration) == generation)
      out->set_restarts(static_cast<uint32_t>(tree.get(key, resource::Restarts)));
    out->set_message(message);
    copy_list(tree.get(key, resource::Dependencies), out->mutable_dependencies());
    copy_list(tree.get(key, resource::PossibleOwners), out->mutable_possible_owners());
    if (properties) {
      add_properties(tree, key, Scope::resource, {}, out->mutable_properties());
      add_properties(tree, key + "/Parameters", Scope::parameter, type, out->mutable_properties());
      add_unknown_parameters(tree, key + "/Parameters", type, out->mutable_properties());
    }
    const auto published = tree.get(key, resource::Published);
    if (const ResourceState stored = resource_state(tree, name, members);
        stored == ResourceState::online || (stored == ResourceState::online_pending &&
                                            !published_value(published, published_name::update).empty())) {
      copy_list(published, out->mutable_published());
      copy_list(tree.get(key, resource::PendingChanges), out->mutable_pending_changes());
    } else if (stored != ResourceState::offline && stored != ResourceState::failed &&
               !published_value(published, published_name::unreachable).empty()) {
      out->add_published(fmt::format("{}=1", published_name::unreachable));
    }
    out->set_maintenance(is_left_alone(tree, key));
    out->set_offline_on_purpose(!wished_online(tree, name));
    if (!failover::is_instance(tree, group)) warn_of_leftovers(tree, name, status);
    if (!failover::is_parallel(tree, group)) warn_resource(tree, *out, status);
    if (auto unsaved = unsaved_warning(tree, name, generation); !unsaved.empty()) {
      out->set_unsaved_files(true);
      warn(status, warning::files_unsaved, {.resource = name}, std::move(unsaved));
    }
    if (auto question = disk_question(tree, name); !question.empty())
      warn(status, warning::disk_unclear, {.resource = name}, question);
  }
}

void fill_left(const Tree& tree, NodeSet members, api::Status* status) {
  for (const auto& resource : tree.children("resources"))
    for (const auto& note : failover::read_left(tree, resource)) {
      auto* out = status->add_left();
      out->set_resource(resource);
      out->set_node(node_name(tree, note.node));
      out->set_what(note.what);
      out->set_since_ms(note.since_ms);
      out->set_remedy(failover::left_remedy(tree, members, note.node));
      warn(status, warning::stop_failed, {.node = out->node(), .resource = resource},
           failover::left_text(tree, members, resource, note));
    }
}

void warn_of_lost_ca_key(const Tree& tree, api::Status* status) {
  bool reported = false;
  for (const auto& node : all_nodes(tree)) {
    if (tree.get(node.key, node::HasAuthorityKey)) return;
    reported = reported || tree.find_value(node.key, node::HasAuthorityKey) != nullptr;
  }
  if (reported && tree.find_value("cluster", cluster::NextAuthority) == nullptr)
    warn(status, warning::ca_key_lost, {},
         "no node can open the CA key, so nodes cannot join or renew their certificates",
         "Restore authority.key and checkpoint.key, or run: holdfast cluster authority --replace");
}

// A node without the module does not block its writes during a regroup.
void warn_of_missing_gates(api::Status* status) {
  const bool has_one = std::ranges::any_of(
      status->nodes(), [](const auto& node) { return protection_of(node).contains(protection::write_gate); });
  std::vector<std::string> without;
  for (const auto& node : status->nodes()) {
    const Protection codes = protection_of(node);
    if (!codes.empty() && !codes.contains(protection::write_gate) &&
        (has_one || codes.contains(protection::module_lost)))
      without.push_back(node.name());
  }
  if (without.empty()) return;
  warn(
      status, warning::kernel_module_missing, {},
      fmt::format("the kernel module is missing on {}, although {}. Without the module, an isolated node can "
                  "write until the next owner reserves its disks. Mirrors have no guarantee, and a "
                  "failover after a kernel panic is slower",
                  quoted_list(without), has_one ? "other nodes have it" : "holdfastd used it before"),
      "Run 'holdfast cluster check', and see " HOLDFAST_DOC_DIR "/guides/kernel-module.md");
}

// On an isolated node, only its own `stop` action can stop an agent or script. If that fails, only a reset
// prevents a second copy.
void warn_of_unprotected(const Tree& tree, api::Status* status) {
  std::vector<std::string> resources, nodes;
  for (const auto& name : tree.children("resources"))
    if (traits_of(tree.get(resource_path(name), resource::Type)).needs_stop_command &&
        !failover::belongs_to_instance(tree, name) &&
        !failover::is_parallel(tree, tree.get(resource_path(name), resource::Group)))
      resources.push_back(name);
  for (const auto& node : status->nodes())
    if (!node.protection().empty() && !protection_of(node).contains(protection::watchdog))
      nodes.push_back(node.name());
  if (resources.empty() || nodes.empty() || all_nodes(tree).size() < 2) return;
  warn(status, warning::watchdog_needed, {},
       fmt::format("no watchdog is configured on {}. If such a node is isolated and {} fails to stop, the "
                   "resource runs on two nodes",
                   quoted_list(nodes), quoted_list(resources)),
       "Set [watchdog] in /etc/holdfast/holdfast.toml");
}

// holdfast-alert stores the failures. The cause may be confidential, and every user can read the status.
void warn_of_undelivered_alerts(const Tree& tree, api::Status* status) {
  for (const auto& name : tree.children("alerts/failures"))
    warn(status, warning::alert_delivery_failed, {},
         fmt::format("alerts cannot be delivered to recipient '{}'", name),
         "Show the cause with: holdfast alert list");
}

}  // namespace

void fill_status(const Tree& tree, NodeSet members, NodeId self, NodeId quorum_owner, bool properties,
                 api::Status* status) {
  status->set_cluster_name(tree.get("cluster", cluster::Name));
  status->set_cluster_id(tree.get("cluster", cluster::Id));
  status->set_node_id(static_cast<uint32_t>(self.value));
  if (!self.is_none()) status->set_node_name(node_name(tree, self));
  status->set_maintenance(is_left_alone(tree, "cluster"));
  status->set_functional_level(static_cast<uint32_t>(tree.get("cluster", cluster::FunctionalLevel)));
  add_properties(tree, "cluster", Scope::cluster, {}, status->mutable_cluster_properties());
  if (is_left_alone(tree, "cluster"))
    warn(status, warning::cluster_maintenance, {},
         "the cluster is in maintenance: failures cause no restart or failover",
         "Leave it with: holdfast cluster maintenance --off");
  if (tree.get("cluster", cluster::Shutdown))
    warn(status, warning::cluster_shutdown, {}, "the cluster is being shut down");
  if (auto timing = check_timing(timing_from(tree)); !timing)
    warn(status, warning::timing_invalid, {}, timing.error().message);
  if (const auto problem = tree.get("unconfirmed", unconfirmed::Problem); !problem.empty())
    warn(status, warning::undo_failed, {},
         "Cannot undo the unconfirmed change: " + problem +
             ". Remove the cause, or keep the change with 'holdfast confirm'");
  else if (tree.exists("unconfirmed"))
    warn(status, warning::change_unconfirmed, {},
         fmt::format("the change by {} will be undone unless you run: holdfast confirm",
                     tree.get("unconfirmed", unconfirmed::By)));
  if (tree.find_value("cluster", cluster::NextAuthority))
    warn(status, warning::ca_replacement, {},
         "the certificate authority is being replaced, which needs all nodes",
         "Show the progress with: holdfast cluster authority");
  fill_nodes(tree, members, quorum_owner, status);
  fill_connectivity(tree, members, status);
  fill_groups(tree, members, properties, status);
  fill_resources(tree, members, properties, status);
  fill_left(tree, members, status);
  warn_of_fencing(tree, members, status);
  for (const auto& warning : unsafe_settings(tree)) {
    warn(status, warning::unsafe_setting, {}, warning);
    status->add_unsafe_settings(warning);
  }
  warn_of_lost_ca_key(tree, status);
  warn_of_few_node_ids(tree, status);
  warn_of_missing_gates(status);
  warn_of_unprotected(tree, status);
  warn_of_undelivered_alerts(tree, status);
  if (members.size() == 1 && all_nodes(tree).size() > 1)
    warn(status, warning::single_node, {}, "only one node is up, so no group can fail over",
         "Start or add another node");
}

void add_present(api::Status present, api::Status* status) {
  for (auto& node : *status->mutable_nodes())
    for (const auto& now : present.nodes())
      if (now.id() == node.id()) node.MergeFrom(now);
  std::multimap<std::string_view, const api::ResourceStatus*> reported;
  for (const auto& resource : present.resources()) reported.emplace(resource.name(), &resource);
  for (auto& resource : *status->mutable_resources()) {
    for (auto [entry, end] = reported.equal_range(resource.name()); entry != end; ++entry)
      resource.MergeFrom(*entry->second);
    if (resource.state() != static_cast<int32_t>(ResourceState::online)) resource.clear_space();
  }
  present.clear_nodes();
  present.clear_resources();
  if (!status->cluster_name().empty()) present.clear_cluster_name();
  if (!status->cluster_id().empty()) present.clear_cluster_id();
  status->MergeFrom(present);
  describe_witnesses(status);
}

}  // namespace holdfast::core
