#include "resources/md-mirror/mirror.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/disk_identity.h"
#include "base/time/clock.h"
#include "base/witness_name.h"

namespace holdfast::mirror {
namespace {

constexpr Duration forced_stop_timeout = Duration::milliseconds(2500);
constexpr Duration review_timeout = Duration::seconds(10);
// Keeps a flapping disk from being added and dropped all the time.
constexpr Duration add_delay = Duration::seconds(10);
constexpr size_t name_max = 32;

std::string device_of(const disk::ArrayMember& member) {
  return "/dev/" + member.name;
}

}  // namespace

Result<Settings> Settings::read(const sdk::Context& context) {
  Settings settings;
  HOLDFAST_TRY(settings.name, context.required("ArrayName"));
  if (settings.name.size() > name_max || !is_alphanumeric(settings.name, "._-"))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use ArrayName '{}': expected at most {} letters, digits, '.', '_' or '-'",
                            settings.name, name_max));
  HOLDFAST_TRY(settings.timeout, context.milliseconds("CommandTimeout", 30000, 1000, 3600000));
  return settings;
}

// holdfastd adds the parameters Guarantee, Quorum and Survivor from level 5 on, and then commits the record
// during a start. It passes only the disks that are online, and therefore reserved.
void Mirror::read_context(const sdk::Context& context) {
  run_.committed = context.chosen();
  run_.reserved.clear();
  for (const auto& disk : context.providers("physical-disk")) {
    const auto value = [&](const char* name) { return context.provided_by(disk, name); };
    run_.reserved.push_back({disk, value("Identity"), value("Device"), {}, !value("Unreachable").empty()});
    if (auto names = array_->storage_system(value("Identity")); !names.empty())
      run_.half_systems[disk] = std::move(names);
  }
  if (run_.reserved.size() == 2)
    std::erase_if(run_.half_systems, [&](const auto& entry) {
      return std::ranges::count(run_.reserved, entry.first, &Half::resource) == 0;
    });
  // The names of a disk that is away cannot be read, so the earlier names stay.
  auto earlier = std::exchange(run_.witness_systems, {});
  for (const auto& device : split(context.text("Quorum"), '\n')) {
    const auto names = is_file_witness(device) ? std::set{device} : array_->storage_system(device);
    run_.witness_systems[device] = names.empty() ? earlier[device] : names;
  }
  const std::string guarantee = context.text("Guarantee");
  run_.without_guarantee =
      guarantee.empty() ? "the cluster has not been upgraded (holdfast cluster upgrade)"
      : guarantee != "1"
          ? "the mirror needs dependents, and only of the types filesystem, luks, volume-group "
            "and iscsi-target"
          : "";
}

Result<std::string> Mirror::online(const sdk::Context& context, int*) {
  run_ = {};
  HOLDFAST_TRY(run_.settings, Settings::read(context));
  const Limits limits{run_.settings.timeout,
                      host_.pending(fmt::format("Assembling mirror {}.", run_.settings.name))};
  generation_ = context.generation();
  read_context(context);
  const MirrorRecord earlier = MirrorRecord::parse(context.chosen());
  const bool commits = !context.text("Guarantee").empty() && host_.can_commit();
  if (!commits && !earlier.current.empty())
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot start mirror '{}': its resource monitor is outdated", context.resource()),
                0, "Restart holdfastd on this node");
  HOLDFAST_TRY(const auto readable, examine_halves(context, limits));
  const bool has_counters =
      std::ranges::all_of(run_.joined, [](const auto& entry) { return entry.second.accepted.has_value(); });
  if (!commits || !run_.without_guarantee.empty())
    run_.without_gate = "the mirror started without it. Restart the mirror";
  else if (!has_counters)
    run_.without_gate = "the mirror started without the kernel module of this release";
  HOLDFAST_TRY(const Start start, plan_start(context.resource(), readable, earlier, context.text("Survivor"),
                                             guarantee_problem({}).empty()));
  RETURN_IF_ERROR(check_not_a_clone(start.halves.front(), earlier));
  change_record(start.record);
  if (commits) RETURN_IF_ERROR(commit(limits));  // M4
  RETURN_IF_ERROR(assemble(start.halves, limits));
  HOLDFAST_TRY(const std::string device, make_gate());
  // The array may differ from the plan, and its users must not start before the record says so.
  RETURN_IF_ERROR(update());
  if (commits && run_.committed != run_.record.text()) {
    RETURN_IF_ERROR(commit(limits));
    RETURN_IF_ERROR(update());
  }
  host_.publish("Device", device);
  host_.publish("StackedDevice", device);
  return fmt::format("Mirror {} is assembled as {}.", run_.settings.name, run_.device);
}

Result<std::vector<Half>> Mirror::examine_halves(const sdk::Context& context, const Limits& limits) {
  std::vector<Half> readable;
  for (Half half : run_.reserved) {
    if (!half.device.starts_with("/dev/"))
      return fail(
          ErrorCode::unsupported,
          fmt::format("Cannot use '{}' in a mirror: it is not a block device of this node", half.resource));
    const auto errors = array_->errors(half.device);
    const auto superblock = array_->examine(half.device, limits);
    if (!superblock && superblock.error().code == ErrorCode::not_found) return fail(superblock.error());
    if (!superblock) {
      host_.warn(fmt::format("Cannot examine '{}': {}", half.resource, superblock.error().text()));
      continue;
    }
    if (*superblock && (*superblock)->supported && (*superblock)->name == run_.settings.name)
      half.superblock = *superblock;
    run_.joined[half.device] = {half, errors};
    readable.push_back(std::move(half));
  }
  if (readable.size() == 2 && !readable[0].superblock && !readable[1].superblock)
    return fail(
        ErrorCode::not_found,
        fmt::format("Cannot start mirror '{}': its disks have no RAID 1 array named '{}' with two disks "
                    "and metadata 1.2",
                    context.resource(), run_.settings.name),
        0, "Correct ArrayName. If the disks are empty, run: holdfast group prepare GROUP");
  return readable;
}

// A start stops any array with its UUID, because that may be left from an earlier start.
Status Mirror::check_not_a_clone(const Half& half, const MirrorRecord& record) {
  std::vector<std::string> own = record.synced;
  own.insert(own.end(), record.current.begin(), record.current.end());
  own.push_back(record.survivor);
  for (const Half& reserved : run_.reserved) own.push_back(reserved.identity);
  const auto disks = array_->disks_of(half.superblock->uuid);
  if (disks.empty() || std::ranges::find_first_of(disks, own, same_disk) != disks.end()) return {};
  return fail(ErrorCode::foreign,
              fmt::format("Cannot assemble mirror {}: an array with the same UUID runs on disk {}",
                          run_.settings.name, disks.front()),
              0, "Give the cloned disks a new UUID with: mdadm --assemble --update=uuid");
}

Status Mirror::commit(const Limits& limits) {
  RETURN_IF_ERROR(host_.commit(run_.record.text(), limits.timeout));
  run_.committed = run_.record.text();
  return {};
}

Status Mirror::assemble(const std::vector<Half>& halves, const Limits& limits) {
  const std::string& uuid = halves.front().superblock->uuid;
  RETURN_IF_ERROR(array_->stop(uuid, true, {forced_stop_timeout, {}}));
  RETURN_IF_ERROR(remember(uuid));
  const auto assembled = array_->assemble(halves, limits);
  if (host_.cancelled()) {
    // A concurrent terminate may have found no array yet, so the next one must search again.
    RETURN_IF_ERROR(remember(uuid));
    return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
  }
  HOLDFAST_TRY(run_.device, assembled);
  return {};
}

// Returns the device for the dependents.
Result<std::string> Mirror::make_gate() {
  run_.watched = {run_.record.current.begin(), run_.record.current.end()};
  if (!run_.without_gate.empty()) return run_.device;
  HOLDFAST_TRY(std::string gate, array_->make_gate());
  if (!gate.empty()) return gate;
  run_.without_gate = "the array has partitions";
  return run_.device;
}

// Returns why the mirror cannot have the guarantee, or an empty string.
std::string Mirror::guarantee_problem(const ArrayState& state) const {
  if (!run_.without_guarantee.empty()) return run_.without_guarantee;
  if (!has_majority_outside({}, run_.witness_systems)) return "the array of the quorum is unknown";
  for (const auto& [half, names] : run_.half_systems)
    if (!has_majority_outside(names, run_.witness_systems))
      return fmt::format("the quorum shares an array with '{}'", half);
  return state.has_write_mostly ? "a half is write-mostly" : run_.without_gate;
}

Running Mirror::observe(const ArrayState& state) {
  Running now{.is_resyncing = state.is_resyncing,
              .may_guarantee = guarantee_problem(state).empty(),
              .watched = run_.watched,
              .record = run_.record,
              .is_committed = run_.committed == run_.record.text()};
  for (const auto& member : state.members) {
    const std::string device = device_of(member);
    // A disk that an administrator has added is unknown, and so is removed.
    const Joined& known =
        run_.joined.try_emplace(device, Joined{{member.name, device, device}}).first->second;
    gates::Errors errors;
    if (known.accepted) {
      const auto all = array_->errors(device);
      errors = all ? *all - *known.accepted : gates::Errors{.writes = 1};
    }
    const bool is_reserved = std::ranges::any_of(run_.reserved, [&](const Half& half) {
      return half.device == device && half.identity == known.half.identity;
    });
    now.members.push_back({known.half.identity, member.slot, member.in_sync, member.faulty, member.blocked,
                           member.bad_blocks, is_reserved, errors});
  }
  if (run_.returning && now.members.size() == 1) now.returning = run_.returning->half;
  return now;
}

// Follows the plan as far as that needs no disk. Returns the final plan.
Result<Plan> Mirror::evaluate() {
  while (true) {
    const auto state = array_->state();
    if (!state)
      return fail(ErrorCode::not_found, fmt::format("The array {} is no longer assembled.", run_.device));
    if (state->is_broken)
      return fail(ErrorCode::not_found,
                  "The mirror fails all writes: it has lost both halves, or the cluster has not recorded the "
                  "loss of one half in time.");
    const Running now = observe(*state);
    HOLDFAST_TRY(const Plan plan, plan_running(now));
    if (plan.record.text() != run_.record.text()) change_record(plan.record);
    if (!plan.forgiven.empty()) {
      auto& accepted = run_.joined[device_of(state->members.front())].accepted;
      if (accepted) accepted->reads += now.members.front().errors.reads;
    }
    RETURN_IF_ERROR(set_watch(plan.watch));
    if (plan.watch != now.watched) continue;
    publish_state(*state);
    return plan;
  }
}

// A failure is final, and fails the held writes at once.
Result<Plan> Mirror::update() {
  if (run_.failure) return fail(*run_.failure);
  auto plan = evaluate();
  if (plan) return plan;
  run_.failure = plan.error();
  host_.request_check();
  if (run_.without_gate.empty())
    if (const Status closed = array_->close_gate(); !closed) host_.warn(closed.error().text());
  return plan;
}

Status Mirror::set_watch(const std::set<std::string>& identities) {
  gates::Watch watch;
  for (const auto& identity : identities)
    watch[joined(identity).half.device] = joined(identity).accepted.value_or(gates::Errors()).total();
  if (run_.without_gate.empty() && run_.kernel_watch != watch) {
    RETURN_IF_ERROR(array_->watch(watch));
    run_.kernel_watch = std::move(watch);
  }
  run_.watched = identities;
  return {};
}

void Mirror::change_record(MirrorRecord record) {
  record.serial = fmt::format("{}.{}", generation_, uptime_now().ns);
  run_.record = std::move(record);
}

void Mirror::publish_state(const ArrayState& state) {
  std::vector<std::string> complete;
  for (const auto& member : state.members) {
    const Half& half = run_.joined[device_of(member)].half;
    if (run_.record.current.empty() ? member.in_sync : is_in(half.identity, run_.record.current))
      complete.insert(member.slot == 0 ? complete.begin() : complete.end(), half.resource);
  }
  const bool has_both = std::ranges::count(state.members, false, &disk::ArrayMember::faulty) > 1;
  std::string cause =
      has_both || (run_.returning && run_.problem.empty())
          ? fmt::format("The copy to the other half is at {} %", has_both ? state.copied_percent : 0)
      : run_.problem.empty() ? "The other half is missing"
                             : run_.problem;
  if (state.is_resyncing && complete.size() == 2) complete.pop_back();
  for (const Half& half : run_.reserved)
    if (half.is_silent && complete.size() == 2 && std::erase(complete, half.resource) != 0)
      cause = "The other half does not answer";
  const std::string problem = guarantee_problem(state);
  host_.publish("Chosen", run_.record.text());
  host_.publish_if_set("OnlyCopy", complete.size() == 1 ? complete.front() : "");
  host_.publish_if_set("Warning", complete.size() == 1
                                      ? fmt::format("The mirror is degraded: only '{}' has all data. {}",
                                                    complete.front(), cause)
                                      : "");
  host_.publish("Guarantee",
                !run_.record.current.empty()
                    ? "on"
                    : "off, because " + (problem.empty() ? "no half is known to be intact" : problem));
}

Status Mirror::looks_alive() {
  RETURN_IF_ERROR(update());
  if (!run_.without_gate.empty()) return {};
  // A failed attempt may have replaced the table too.
  const auto grown = array_->grow_gate();
  if (!grown) host_.warn(grown.error().text());
  if (grown && !*grown) return {};
  run_.kernel_watch.reset();
  return update().transform([](const Plan&) {});
}

// A failure of the mirror is reported by the next check.
Status Mirror::review(const sdk::Context& context) {
  const Limits limits{std::min(run_.settings.timeout, review_timeout), [this] { return !host_.cancelled(); }};
  const std::string published = run_.record.text();
  read_context(context);
  auto plan = update();
  // Held writes may wait for the new record, which is reported only after this call.
  if (!plan || run_.record.text() != published) return {};
  Status changed = plan->removed.empty() ? Status() : act(*plan, limits);
  if (changed) changed = examine_returning_half(limits);
  if (changed && (plan = update()) && plan->adds) changed = act(*plan, limits);
  if (!changed && changed.error().text() != run_.problem) host_.warn(changed.error().text());
  // The cause stays during the pause before the next attempt.
  if (!changed || (plan && plan->adds) || run_.reserved.size() < 2)
    run_.problem = changed ? "" : changed.error().text();
  (void)update();
  return {};
}

Status Mirror::examine_returning_half(const Limits& limits) {
  run_.returning.reset();
  const auto state = array_->state();
  if (!state || state->members.size() != 1 || uptime_now() < run_.add_at) return {};
  const auto found = std::ranges::find_if(run_.reserved, [&](const Half& half) {
    return half.device != device_of(state->members.front()) && half.device.starts_with("/dev/") &&
           !half.is_silent;
  });
  if (found == run_.reserved.end()) return {};
  Joined returning{*found, array_->errors(found->device)};
  Half& half = returning.half;
  HOLDFAST_TRY(half.superblock, array_->examine(half.device, limits));
  if (half.superblock ? half.superblock->uuid != current_uuid() : !array_->is_blank(half.device, limits))
    return fail(
        ErrorCode::foreign,
        fmt::format("Cannot add '{}': the disk is neither empty nor a half of this array", half.resource));
  if (run_.without_gate.empty() && !returning.accepted)
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot add '{}': the disk has no write gate", half.resource));
  run_.returning = std::move(returning);
  return {};
}

Status Mirror::act(const Plan& plan, const Limits& limits) {
  run_.add_at = uptime_now() + add_delay;
  if (!plan.removed.empty()) {
    const std::string device = joined(plan.removed).half.device;
    const auto members = array_->state().value_or(ArrayState()).members;
    const bool is_faulty = std::ranges::any_of(
        members, [&](const auto& member) { return device_of(member) == device && member.faulty; });
    return array_->remove(device, is_faulty, limits);
  }
  HOLDFAST_ASSERT(run_.returning.has_value());
  const Joined returning = *std::exchange(run_.returning, std::nullopt);
  const Half& half = returning.half;
  std::erase_if(run_.joined, [&](const auto& entry) { return entry.second.half.identity == half.identity; });
  run_.joined[half.device] = returning;
  if (const Status added = array_->add(half.device, plan.copies_all, limits); !added)
    return fail(ErrorCode::io, fmt::format("Cannot add '{}': {}", half.resource, added.error().text()));
  host_.info(
      fmt::format("Added '{}' to the mirror{}.", half.resource, plan.copies_all ? ", with a full copy" : ""));
  return {};
}

const Mirror::Joined& Mirror::joined(const std::string& identity) const {
  const auto found = std::ranges::find_if(
      run_.joined, [&](const auto& entry) { return entry.second.half.identity == identity; });
  HOLDFAST_ASSERT(found != run_.joined.end());
  return found->second;
}

Result<sdk::Ended> Mirror::offline() {
  RETURN_IF_ERROR(
      array_->stop(current_uuid(), false,
                   {review_timeout, host_.pending(fmt::format("Stopping mirror {}.", run_.settings.name))}));
  forget();
  return sdk::Ended{};
}

// An array that stays loses its disks when their gates close. The next start of a disk stops it.
Result<sdk::Ended> Mirror::terminate() {
  const Status stopped = array_->stop(current_uuid(), true, {forced_stop_timeout, {}});
  forget();
  return stopped ? sdk::Ended{} : sdk::Ended{stopped.error().text(), true};
}

Status Mirror::remember(const std::string& uuid) {
  const std::lock_guard lock(mutex_);
  uuid_ = uuid;
  return host_.record("array", uuid, run_.settings.name);
}

void Mirror::forget() {
  const std::lock_guard lock(mutex_);
  if (!uuid_.empty()) host_.forget("array", std::exchange(uuid_, ""));
}

std::string Mirror::current_uuid() {
  const std::lock_guard lock(mutex_);
  return uuid_;
}

}  // namespace holdfast::mirror
