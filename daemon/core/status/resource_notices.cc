#include "core/status/resource_notices.h"

#include "base/text/shell_word.h"
#include "core/failover/placement/node_failures.h"
#include "model/codes/codes.h"
#include "model/codes/released_text.h"
#include "model/condition/holds.h"
#include "model/health/problem_kinds.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"
#include "model/state/readiness.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

void add_note(api::Status* status, const WarningSubject& subject, const std::string& prefix,
              const std::string& note) {
  const auto [text, hint] = split_hint(note);
  *status->add_findings() = make_warning(finding::resource_note, subject, prefix + text, hint);
}

std::string free_space_hint(const std::string& mount_point, const std::string& lacking) {
  return fmt::format("Delete files, or enlarge the disk. On the owner, show the usage with: du -x{} -d2 {}",
                     lacking == "inodes" ? " --inodes" : "h", shell_word(mount_point));
}

}  // namespace

void add_resource_notices(const api::ResourceStatus& resource, api::Status* status) {
  const std::string& name = resource.name();
  for (const auto& note : notes_in(resource.published()))
    add_note(status, {.resource = name}, fmt::format("resource '{}': ", name), note);
  if (resource.type() != filesystem::type_name) return;
  const std::string point = published_value(resource.published(), "MountPoint");
  if (const auto full = published_value(resource.published(), published_name::full); !full.empty())
    warn(status, warning::disk_full, {.resource = name},
         fmt::format("file system '{}' on {} is full{}", name, point,
                     full == "inodes" ? ": it has no free inodes" : ""),
         free_space_hint(point, full));
  else if (const auto low = published_value(resource.published(), published_name::low); !low.empty())
    warn(status, warning::disk_space_low, {.resource = name},
         fmt::format("file system '{}' on {} is low on {} (FreeSpaceWarning)", name, point, low),
         free_space_hint(point, low));
}

void warn_of_leftovers(const Tree& tree, const std::string& resource, api::Status* status) {
  const Tree::Key& key = tree.key(resource_path(resource));
  if (const HoldText hold = describe_hold(tree, resource); !hold.cause.empty())
    warn(status, warning::resource_held, {.group = key.get(resource::Group), .resource = resource},
         hold.cause, hold.next);
  for (const auto& [name, value] : tree.key(parameters_path(resource)).values)
    if (const Property* known = find_property(Scope::parameter, key.get(resource::Type), name))
      if (const auto old = ignored_by_monitor(tree, *known); !old.empty())
        warn(status, warning::property_ignored, {.resource = resource},
             fmt::format("{} of resource '{}'", old, resource), old_monitor_remedy);
}

void add_readiness_notes(const Tree& tree, NodeId node, api::Status* status) {
  const std::string name = node_name(tree, node);
  for (const auto& [resource, note] :
       parse_readiness_problems(tree.get(node_path(node), node::ReadinessNotes)))
    if (const std::string group = tree.get(resource_path(resource), resource::Group);
        !group.empty() && NodeId{tree.get(group_path(group), group::Owner)} != node)
      add_note(status, {.node = name, .resource = resource},
               fmt::format("node '{}', resource '{}': ", name, resource), note);
}

void add_outage(const Tree& tree, const api::GroupStatus& group, api::Status* status) {
  const auto add = [&](const std::string& failing, const NodeFailure& outage) {
    *status->add_findings() =
        make_warning(finding::service_failing, {.group = group.name()},
                     fmt::format("group '{}' counts as down until it has run for {} s, because {}", failing,
                                 proven_after.ms() / 1000, outage.cause),
                     "Show the details with: holdfast why group " + shell_word(failing));
  };
  const NodeFailure outage = present_outage(tree, group.name());
  const bool runs = group.state() == static_cast<int32_t>(GroupState::online);
  // The group was Failed before a failover, even if that was its first failure.
  const bool fails_over = outage.phase == OutagePhase::first_failure && !runs &&
                          group.owner_cause() == owner_cause::resource &&
                          group.owner() != node_name(tree, outage.node);
  if (outage.phase == OutagePhase::down || fails_over) return add(group.name(), outage);
  // A dependent stops with each failure of a required group, unless the dependent is in maintenance.
  if (!runs || group.maintenance()) return;
  for (const auto& required : tree.get(group_path(group.name()), group::Requires))
    if (const NodeFailure other = present_outage(tree, required); other.phase == OutagePhase::down)
      return add(required, other);
}

bool warn_of_blocked_start(const Tree& tree, NodeSet members, const std::string& group,
                           const std::vector<std::string>& resources, api::Status* status) {
  for (const auto& name : resources) {
    const ResourceState state = resource_state(tree, name, members);
    if (state != ResourceState::online_pending && state != ResourceState::offline_pending) continue;
    const auto published = tree.get(resource_path(name), resource::Published);
    const auto block = [&](const std::string& cause, std::string next) {
      warn(status, warning::group_offline, {.group = group},
           fmt::format("group '{}' is stopped{}", group, cause), std::move(next));
      return true;
    };
    if (state == ResourceState::online_pending &&
        !published_value(published, published_name::unreachable).empty())
      return block(fmt::format(" until the disk of '{}' answers again", name),
                   "Check the array and its network. The group then starts by itself");
    if (const std::string disk = published_value(published, published_name::full_disk); !disk.empty()) {
      const auto of_disk = tree.get(resource_path(disk), resource::Published);
      const std::string point = published_value(of_disk, "MountPoint");
      return block(
          fmt::format(": '{}' has failed, probably because the file system on {} is full", name, point),
          "The group starts by itself when space is free. " +
              free_space_hint(point, published_value(of_disk, published_name::full)));
    }
    if (const std::string waiting = published_value(published, published_name::waiting); !waiting.empty())
      if (const std::string command = leave_maintenance_command(tree, name); !command.empty())
        return block(", and in maintenance: " + waiting, "To start it after the update, run: " + command);
  }
  return false;
}

std::string leave_maintenance_command(const Tree& tree, const std::string& resource) {
  const std::string command = "holdfast cluster maintenance --off";
  const std::string group = tree.get(resource_path(resource), resource::Group);
  if (tree.get("cluster", cluster::Maintenance)) return command;
  if (tree.get(group_path(group), group::Maintenance)) return command + " group:" + shell_word(group);
  return tree.get(resource_path(resource), resource::Maintenance)
             ? command + " resource:" + shell_word(resource)
             : "";
}

}  // namespace holdfast::core
