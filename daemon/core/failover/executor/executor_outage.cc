// Waits out the loss of a disk that all nodes share, because no restart or move could help.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

// The state of the quorum changes without an update.
constexpr Duration outage_recheck_after = Duration::seconds(1);
// After a cold start, the other nodes need this time to publish the disks that they lack.
constexpr Duration missing_disks_known_after = Duration::seconds(15);

Duration in_ms(uint64_t number) {
  return Duration::milliseconds(static_cast<int64_t>(number));
}

}  // namespace

bool Executor::is_outage_shared(const std::string& disk) const {
  const Tree& tree = host_.database();
  const auto resources = tree.resources_of(tree.get(resource_path(disk), resource::Group));
  bool is_reached = false;
  for (const NodeId node : host_.members() - NodeSet::of(host_.self()))
    is_reached =
        is_reached || (failover::permission_to_start(tree, resources, node, host_.wall_time_ms()).ok() &&
                       !is_in(disk, tree.get(node_path(node), node::Unreachable)));
  return host_.updates_stalled() || !is_reached;
}

// An outage begins when an online disk stops answering. Once another node reaches the disk again, this node
// gets its ordinary UnreachableTolerance to do the same.
void Executor::follow_disk_outage(const std::string& disk, Local& local, Instant now) {
  Outage& outage = local.outage;
  const bool is_online = local.machine.is<Machine::Online>();
  if (is_online ? published_value(local.machine.published(), published_name::unreachable).empty()
                : outage.since.is_never()) {
    // The checks of the dependents may take a moment longer than the disk.
    outage = {{},
              std::min(outage.excused_until, now + proven_after),
              std::min(outage.checks_excused_until, now + proven_after)};
    return;
  }
  const Tree::Key& settings = host_.database().key(parameters_path(disk));
  const bool has_own_limit = settings.find(physical_disk::UnreachableTolerance) != nullptr &&
                             settings.find(physical_disk::SharedOutageTolerance) == nullptr;
  if (outage.since.is_never()) outage.since = now;
  // A late disk has no writes to lose, so the group soon moves to the node that reaches it.
  const Duration tolerance =
      outage.is_late ? Duration() : in_ms(settings.get(physical_disk::UnreachableTolerance));
  if (is_outage_shared(disk)) outage.excused_until = now + std::max(proven_after, tolerance);
  const Instant limit = outage.since + in_ms(settings.get(physical_disk::SharedOutageTolerance));
  outage.checks_excused_until =
      is_online && !has_own_limit ? std::min(limit, outage.excused_until) : Instant();
  if (local.machine.is<Machine::Exhausted>()) outage = {};
}

// An outage also begins when a disk that has been online before is missing at its start, as after a power cut
// of the whole site. A disk that an administrator has just added, changed or moved must fail promptly.
void Executor::await_late_disk(const failover::ResourceFacts& resource, Local& local, Instant now) {
  const Tree& tree = host_.database();
  if (resource.type != physical_disk::type_name || local.start.has_succeeded ||
      !local.machine.has_found_no_device() || resource.restart_request != 0 ||
      tree.find_value(resource_path(resource.name), resource::OnlineMs) == nullptr ||
      !failover::mirror_of(tree, resource.name).empty())
    return;
  const Instant known_at = announced_at_ + missing_disks_known_after;
  if (!is_outage_shared(resource.name) &&
      (now >= known_at || !failover::read_group(tree, resource.group).return_to.is_none()))
    return;
  if (local.outage.since.is_never()) {
    local.outage.since = now;
    local.outage.is_late = true;
  }
  local.outage.excused_until = std::max(local.outage.excused_until, known_at);
  follow_disk_outage(resource.name, local, now);
}

// Call this for the providers first. One alternative that answers is enough, such as one half of a mirror.
std::string Executor::silent_disk_of(const GroupRun& run, size_t i) {
  const failover::ResourceFacts& resource = run.resources[i];
  if (resource.type == physical_disk::type_name && online(*run.locals[i]) &&
      !published_value(run.locals[i]->machine.published(), published_name::unreachable).empty())
    return resource.name;
  for (const auto& either : resource.needs) {
    std::string disk;
    bool one_answers = false;
    for (const auto& name : either)
      if (const auto found = run.graph.index.find(name);
          found != run.graph.index.end() && online(*run.locals[found->second])) {
        disk = run.locals[found->second]->silent_disk;
        one_answers = one_answers || disk.empty();
      }
    if (!one_answers && !disk.empty()) return disk;
  }
  return {};
}

void Executor::follow_outages(const GroupRun& run, Instant now) {
  for (const size_t i : run.graph.providers_first) {
    const failover::ResourceFacts& resource = run.resources[i];
    Local& local = *run.locals[i];
    const bool was_waiting = local.awaits_storage;
    local.silent_disk = silent_disk_of(run, i);
    // A stop must not hang in a write that waits for the disk.
    if (!run.goals[i] || resource.type != physical_disk::type_name || !resource.other_half.empty())
      local.outage = {};
    else
      follow_disk_outage(resource.name, local, now);
    for (const size_t provider : run.goals[i] ? run.graph.providers[i] : std::vector<size_t>()) {
      const Outage& below = run.locals[provider]->outage;
      local.outage.excused_until = std::max(local.outage.excused_until, below.excused_until);
      local.outage.checks_excused_until =
          std::max(local.outage.checks_excused_until, below.checks_excused_until);
    }
    local.awaits_storage = now < local.outage.checks_excused_until;
    if (local.awaits_storage != was_waiting) refresh(resource.name, local);
    if (local.outage.is_open(now)) wake(now + outage_recheck_after);
  }
}

}  // namespace holdfast::core
