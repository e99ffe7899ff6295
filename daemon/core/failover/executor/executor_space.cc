// Keeps a resource on its node while its file system is full, because the disk is as full on every node.
#include <algorithm>
#include <utility>

#include "core/failover/executor/executor.h"
#include "core/failover/executor/space.h"
#include "model/properties/bounds.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

constexpr Duration measurement_timeout = Duration::seconds(2), measurement_interval = Duration::seconds(2);
// Some services can start on a full disk, for example to delete data.
constexpr Duration full_disk_pause_max = Duration::seconds(60);

}  // namespace

// A number is never reused, even by a later incarnation that adopts the monitor.
uint64_t Executor::next_check_request() {
  return check_requests_ = std::max(check_requests_ + 1, host_.wall_time_ms());
}

uint64_t Executor::request_checks(const std::string& group) {
  const uint64_t request = next_check_request();
  for (const auto& name : host_.database().resources_of(group))
    if (const auto found = locals_.find(name);
        found != locals_.end() &&
        !published_value(found->second.machine.published(), published_name::checked).empty()) {
      found->second.check_request = request;
      refresh(name, found->second);
    }
  return request;
}

std::vector<std::pair<std::string, Space>> Executor::measured_space() const {
  std::vector<std::pair<std::string, Space>> all;
  for (const auto& [name, local] : locals_)
    if (const auto& space = local.machine.space(); space && online(local)) all.emplace_back(name, *space);
  return all;
}

// Returns the online file systems that the resource depends on, also indirectly, and that report their space.
std::vector<std::string> Executor::measured_providers(const failover::ResourceFacts& resource) const {
  auto names = failover::indirect_providers(host_.database(), resource, filesystem::type_name);
  names.insert(names.end(), resource.dependencies.begin(), resource.dependencies.end());
  std::erase_if(names, [&](const std::string& name) {
    const auto found = locals_.find(name);
    return found == locals_.end() || !online(found->second) || !found->second.machine.space();
  });
  return names;
}

bool Executor::is_full(const std::string& filesystem) const {
  const auto found = locals_.find(filesystem);
  return found != locals_.end() &&
         !published_value(found->second.machine.published(), published_name::full).empty();
}

bool Executor::is_on_full_disk(const failover::ResourceFacts& resource) const {
  return std::ranges::any_of(measured_providers(resource), [&](const auto& name) { return is_full(name); });
}

void Executor::request_measurement(const std::vector<std::string>& filesystems, FullDisk* state,
                                   Instant now) {
  state->request = next_check_request();
  state->requested_at = now;
  for (const auto& name : filesystems) {
    Local& local = locals_.at(name);
    local.check_request = state->request;
    refresh(name, local);
  }
}

// The last periodic measurement can be seconds old, and a service can use up its restarts in that time.
bool Executor::awaits_measurement(const failover::ResourceFacts& resource, Local& local, Instant now) {
  const auto filesystems = measured_providers(resource);
  FullDisk& state = local.full_disk;
  // recognize_old_failures() needs the failures of an adopted monitor counted at once.
  if (announced_ && !std::exchange(state.is_measuring, true)) request_measurement(filesystems, &state, now);
  const auto is_outdated = [&](const std::string& name) {
    return locals_.at(name).machine.space()->check_request < state.request;
  };
  if (state.is_measuring && now < state.requested_at + measurement_timeout &&
      std::ranges::any_of(filesystems, is_outdated)) {
    wake(state.requested_at + measurement_timeout);
    return true;
  }
  state.is_measuring = false;
  const auto full = std::ranges::find_if(filesystems, [&](const auto& name) { return is_full(name); });
  if (full == filesystems.end() || resource.restart_action == failover::RestartAction::none) {
    state = {};
  } else {
    state.filesystem = *full;
    if (state.since.is_never()) state.since = now;
  }
  return false;
}

void Executor::restart_on_full_disk(const failover::ResourceFacts& resource, Local& local, Instant now) {
  const Duration pause = std::min(now - local.full_disk.since, full_disk_pause_max);
  local.machine.restart_uncounted(now + std::max(pause, resource.restart_delay));
  local.machine.explain(fmt::format("file system '{}' is full, which is the likely cause of this failure: {}",
                                    local.full_disk.filesystem, local.machine.message()));
}

void Executor::follow_full_disk(const GroupRun& run, size_t i, Instant now) {
  Local& local = *run.locals[i];
  FullDisk& state = local.full_disk;
  if (!local.machine.is<Machine::Crashed>()) state.is_measuring = false;
  if (state.filesystem.empty() || state.is_measuring) return;
  const bool has_recovered = online(local) && now - local.machine.online_since() >= proven_after;
  if (!run.goals[i] || has_recovered || !is_full(state.filesystem)) {
    if (local.machine.is<Machine::Restarting>()) local.machine.restart_uncounted(now);
    state = {};
    return;
  }
  if (now >= state.requested_at + measurement_interval) request_measurement({state.filesystem}, &state, now);
  wake(state.requested_at + measurement_interval);
}

}  // namespace holdfast::core
