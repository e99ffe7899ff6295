#include "core/cluster/witness_change.h"

#include "base/witness_name.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr Duration witness_check_interval = Duration::milliseconds(100);
// Each regroup interrupts the witnesses briefly, which is not worth a warning.
constexpr Duration witness_failed_after = Duration::seconds(1);
// A new witness gets this time to catch up, and the members get the shorter time to find it.
constexpr Duration witness_copy_max = Duration::seconds(60), witness_search_max = Duration::seconds(10);
constexpr int joins_max = 3;

std::unexpected<Error> unusable(const std::string& device, const Error& cause) {
  return fail(cause.code, fmt::format("witness {} is not usable: {}", device, cause.text()));
}

}  // namespace

void WitnessChange::on_view() {
  ++views_;
  reached_at_ = {};
  failing_since_.clear();
  pool().set_candidates({});
  look_again();
}

void WitnessChange::on_time(Instant now) {
  if (now < next_check_ || !parts_.host.ready()) return;
  next_check_ = now + witness_check_interval;
  const Tree::Key& settings = parts_.host.database().key("cluster");
  const Devices wanted = settings.get(cluster::WantedWitnesses);
  if (wanted.empty()) joins_ = 0;
  if (wanted.empty() || is_running_) reached_at_ = {};
  Devices named = settings.get(cluster::Witnesses);
  if (!named.empty()) pool().activate();
  named.insert(named.end(), wanted.begin(), wanted.end());
  pool().look_at(std::move(named));
  if (!parts_.host.is_locker() || !parts_.quorum.may_write() || parts_.quorum.wants_new_set() ||
      is_proposing_)
    return;
  if (const auto& present = pool().newest().witnesses(); !present.next().empty()) {
    disk::WitnessSet set;
    *set.mutable_current() = present.next();
    return write_set(std::move(set));
  }
  if (mark_lost_witnesses()) return;
  // The administrator has asked for this change without knowing that it would destroy updates.
  for (const auto& member : pool().newest().witnesses().current())
    if (pool().has_diverged(member) && is_in(member.device(), wanted) &&
        !is_in(member.device(), settings.get(cluster::LostWitnesses)))
      return publish(now, wanted, with_reason(member.device(), pool().problem_of(member)));
  if (wanted.empty() || is_running_) return publish(now);
  if (is_reached(wanted)) return finish(now, wanted);
  if (joins_ >= joins_max)
    return publish(now, wanted, "the new witnesses answer too slowly, or the membership keeps changing");
  is_running_ = true;
  parts_.successor.push([this, wanted, view = views_] { return job(wanted, view); });
}

// Ends a change whose set is in place. A change that has needed no join is a repair.
void WitnessChange::finish(Instant now, const Devices& wanted) {
  if (!pool().is_active())
    return publish(now, wanted,
                   "that LUN is already the only witness. Check it with: holdfast quorum verify");
  if (reached_at_.is_never()) {
    if (joins_ == 0 && !parts_.log.repair()) return;
    reached_at_ = now;
  }
  bool is_complete = true, is_repairing = false;
  for (const auto& member : pool().newest().witnesses().current())
    if (!parts_.log.is_current(member.id()))
      is_complete = false;
    else if (joins_ == 0 && !parts_.log.is_repaired(member.id()))
      is_repairing = true;
  // A witness that has just returned may turn out to be lost, and must then be formatted.
  const Duration limit = is_repairing ? witness_copy_max : Witness::pause_max + lun_open_max;
  is_complete = is_complete && !is_repairing;
  if (!is_complete && now - reached_at_ < limit) return;
  // The next owner of an interrupted change also has no joins, but finds the old set in the database.
  const Devices before = parts_.host.database().get("cluster", cluster::Witnesses);
  if (joins_ != 0 || !(before.empty() || std::ranges::is_permutation(wanted, before)))
    return publish(now, wanted);
  publish(now, wanted,
          !is_complete ? with_reason("a witness cannot be repaired now", pool().problems())
          : parts_.log.has_lost_files()
              ? "checkpointed files are damaged on all witnesses. List them with: holdfast quorum verify"
              : "");
}

void WitnessChange::write_set(disk::WitnessSet set) const {
  set.set_version(pool().newest().witnesses().version() + 1);
  parts_.quorum.change_set(std::move(set));
}

// W12, W18
bool WitnessChange::mark_lost_witnesses() const {
  const disk::WitnessSet& present = pool().newest().witnesses();
  for (int i = 0; i < present.current_size(); ++i) {
    const disk::Witness& member = present.current(i);
    if (member.lost() || !(pool().has_diverged(member) || parts_.membership.has_gone_back(member.id())))
      continue;
    disk::WitnessSet set = present;
    set.mutable_current(i)->set_lost(true);
    set.mutable_current(i)->set_diverged(pool().has_diverged(member));
    // Only the other witnesses can accept the mark.
    if (!pool().majority_of(set, std::mem_fn(&Witness::is_writable))) continue;
    write_set(std::move(set));
    return true;
  }
  return false;
}

const disk::Witness* WitnessChange::usable_member(const std::string& device) const {
  for (const auto& member : pool().newest().witnesses().current())
    if (member.device() == device && !pool().is_lost(member)) return &member;
  return nullptr;
}

bool WitnessChange::is_reached(const Devices& wanted) const {
  // A repair needs format 2, but a single LUN keeps the format of earlier releases.
  if (!pool().is_active())
    return wanted == Devices{parts_.host.quorum_device()} && !is_file_witness(wanted.front());
  return std::ssize(wanted) == pool().newest().witnesses().current_size() &&
         std::all_of(wanted.begin(), wanted.end(), [&](const auto& device) { return usable_member(device); });
}

void WitnessChange::publish(Instant now, const Devices& finished, const std::string& problem) {
  const Tree::Key& settings = parts_.host.database().key("cluster");
  const auto has_failed = [&](const std::string& item, bool works, ListField list) {
    if (works) failing_since_.erase(item);
    return !works && (is_in(item, settings.get(list)) ||
                      now - failing_since_.try_emplace(item, now).first->second >= witness_failed_after);
  };
  Devices all, failed, lost, paths;
  for (const auto& member : pool().newest().witnesses().current()) {
    const std::string& device = all.emplace_back(member.device());
    if (pool().is_lost(member)) lost.push_back(device);
    if (pool().is_lost(member) ||
        has_failed(device, parts_.log.is_current(member.id()), cluster::FailedWitnesses))
      failed.push_back(device);
    for (const NodeId node : parts_.host.members()) {
      const bool works = is_in(device, failed) || parts_.membership.reaches_witness(node, member.id());
      if (auto path = witness_path(node, device); has_failed(path, works, cluster::BrokenWitnessPaths))
        paths.push_back(std::move(path));
    }
  }
  Edit edit;
  bool has_changed = false;
  const auto record = [&](ListField field, const Devices& devices) {
    if (settings.get(field) == devices) return;
    has_changed = true;
    devices.empty() ? edit.unset("cluster", field) : edit.set("cluster", field, devices);
  };
  record(cluster::Witnesses, all);
  record(cluster::FailedWitnesses, failed);
  record(cluster::LostWitnesses, lost);
  record(cluster::BrokenWitnessPaths, paths);
  if (!has_changed && finished.empty()) return;
  std::string cause = failed.empty() ? "all witnesses are current"
                                     : fmt::format("these witnesses have failed: {}", join(failed, ", "));
  if (!paths.empty()) cause += ", and a member cannot reach a current witness";
  if (!finished.empty()) {
    reached_at_ = {};
    edit.require_equal("cluster", cluster::WantedWitnesses, finished)
        .unset("cluster", cluster::WantedWitnesses);
    if (!problem.empty()) edit.set("cluster", cluster::QuorumReplaceProblem, problem);
    if (!all.empty()) edit.unset("cluster", cluster::QuorumDevice);
    cause = problem.empty() ? fmt::format("the witnesses are now {}", join(finished, ", "))
                            : fmt::format("the witnesses stay as they are: {}", problem);
  }
  parts_.host.event("QUORUM_DEVICE", "quorum", "", join(all, ", "), cause);
  is_proposing_ = true;
  parts_.host.propose(edit.done(), cause, [this, is_end = !finished.empty()](const Status& done) {
    is_proposing_ = false;
    if (done && is_end) joins_ = 0;  // The next change may arrive before the next check.
  });
}

Task<void> WitnessChange::job(Devices wanted, uint64_t view) {
  Status done;
  if (view == views_ && pool().is_active())
    done = co_await prepare(wanted, view);
  else if (view == views_)
    done = co_await convert(wanted, view);
  co_await device_.close();
  is_running_ = false;
  if (done || view != views_ || !parts_.host.ready()) co_return;
  pool().set_candidates({});
  publish(parts_.successor.now(), wanted, done.error().text());
}

// Step 1. A mistyped device must not change the format, so the devices are checked first.
Task<Status> WitnessChange::convert(const Devices& wanted, uint64_t view) {
  const std::string present = parts_.host.quorum_device();
  if (present.size() > witness_name_bytes_max)
    co_return fail(ErrorCode::invalid_argument,
                   fmt::format("the name of the witness is longer than {} bytes", witness_name_bytes_max), 0,
                   "Shorten the name in holdfast.toml, and restart holdfastd");
  const disk::Superblock own = parts_.quorum.observation()->head.superblock;
  for (const auto& device : wanted) {
    if (device == present) continue;
    const Status usable = co_await inspect(device, own);
    if (!usable) co_return unusable(device, usable.error());
  }
  disk::WitnessSet set;
  disk::Witness& first = *set.add_current();
  first.set_id(first_witness_id);
  first.set_device(present);
  first.set_size_bytes(parts_.first.lun_bytes);
  if (view == views_ && parts_.host.ready()) write_set(std::move(set));
  co_return Status{};
}

// Step 2.
Task<Status> WitnessChange::prepare(const Devices& wanted, uint64_t view) {
  disk::Superblock own = pool().newest();
  disk::WitnessSet set = own.witnesses();
  std::vector<disk::Witness> candidates;
  for (const auto& device : wanted) {
    if (const disk::Witness* member = usable_member(device)) {
      disk::Witness& kept = *set.add_next() = *member;
      if (const Witness* found = pool().find(kept.id())) kept.set_size_bytes(found->queue.lun_bytes);
      continue;
    }
    const auto candidate = co_await format(device, own);
    if (view != views_) co_return Status{};
    if (!candidate) co_return unusable(device, candidate.error());
    candidates.push_back(*set.add_next() = *candidate);
    pool().set_candidates(candidates);
  }
  co_await device_.close();
  const Instant begun = parts_.successor.now();
  Instant copied_at = begun;
  bool has_begun_repair = false;
  while (view == views_ && parts_.host.ready()) {
    // A witness that leaves may have the only valid copy of a file.
    has_begun_repair = has_begun_repair || parts_.log.repair();
    const std::string why = has_begun_repair ? why_not_ready(set) : "too many updates are pending";
    if (why.empty()) {
      ++joins_;
      write_set(std::move(set));
      break;
    }
    const Instant now = parts_.successor.now();
    for (const auto& member : set.next())
      if (pool().problem_of(member).empty() && !parts_.log.is_repaired(member.id())) copied_at = now;
    if (now - begun > witness_copy_max || now - copied_at > witness_search_max)
      co_return fail(ErrorCode::timeout, why);
    co_await parts_.successor.sleep(regroup_tick);
  }
  co_return Status{};
}

Task<Status> WitnessChange::inspect(std::string device, const disk::Superblock& own) {
  Status opened = co_await device_.open(device);
  // The witness on a node starts to listen only when that node learns of the change. A busy witness gets a
  // longer timeout at the second attempt.
  const Instant until = parts_.successor.now() + forming_timeout;
  while (!opened && is_file_witness(device) && parts_.successor.now() < until) {
    co_await parts_.successor.sleep(witness_check_interval);
    opened = co_await device_.open(device);
  }
  if (!opened) co_return opened;
  const auto found = co_await device_.check_unused(parts_.host.database(), own);
  if (!found) co_return fail(found.error());
  std::string other_name = is_same_quorum_lun(*found, own) ? parts_.host.quorum_device() : "";
  if (found->created_wall_ms() == own.created_wall_ms())
    other_name = pool().device_of(found->witness_id()).value_or(other_name);
  // A witness that has moved to a new address replaces itself.
  const bool has_moved =
      pool().is_active() && !parts_.log.is_current(found->witness_id()) &&
      !is_in(other_name, parts_.host.database().get("cluster", cluster::WantedWitnesses)) &&
      is_in(other_name, parts_.host.database().get("cluster", cluster::FailedWitnesses));
  if (!other_name.empty() && !has_moved)
    co_return fail(ErrorCode::invalid_argument,
                   fmt::format("the device is {} under another name, or a copy of it", other_name), 0,
                   "Name each witness once, as 'holdfast quorum status' shows it");
  co_return Status{};
}

Task<Result<disk::Witness>> WitnessChange::format(std::string device, const disk::Superblock& own) {
  const ReservationKey key = ReservationKey::make(parts_.host.cluster_tag(), own.epoch(), parts_.host.self());
  Status ok = co_await inspect(device, own);
  if (ok) ok = co_await device_.take(key, /*of_any_epoch=*/true);
  if (!ok) co_return fail(ok.error());
  // This node may have been paused, and a later owner may use the device by now.
  const auto found = co_await device_.check_unused(parts_.host.database(), own);
  if (!found) co_return fail(found.error());
  disk::Witness witness;
  witness.set_id((parts_.host.incarnation().value + ++formats_ * 0x9e3779b97f4a7c15U) | uint64_t{1} << 63);
  witness.set_device(device);
  witness.set_size_bytes(parts_.successor.lun_bytes);
  disk::Superblock superblock = own;
  superblock.set_witness_id(witness.id());
  superblock.set_promised(own.ballot());
  ok = co_await device_.write_superblock(superblock);
  const std::string zeros(block_bytes, '\0');
  if (ok) ok = co_await device_.write(disk_heartbeat_offset_bytes, zeros);
  for (uint64_t slot = 0; ok && slot < 2; ++slot)
    ok = co_await device_.write(own.checkpoint_offset_bytes() + slot * own.checkpoint_size_bytes(), zeros);
  // After a rollback, records of the same log can be newer than the running history, and reuse its epochs.
  if (ok && found->log_id() == own.log_id()) ok = co_await device_.erase_log(own);
  if (!ok) co_return fail(ok.error());
  co_return witness;
}

// Returns an empty string if both sets can take effect.
std::string WitnessChange::why_not_ready(const disk::WitnessSet& set) const {
  const auto is_current = [&](const disk::Witness& member) { return parts_.log.is_repaired(member.id()); };
  for (const auto& member : set.next()) {
    const auto is_same = [&](const disk::Witness& other) { return other.id() == member.id(); };
    const bool is_new = std::none_of(set.current().begin(), set.current().end(), is_same);
    if (!is_new) continue;
    if (!is_current(member))
      return with_reason(fmt::format("witness {} is not up to date", member.device()),
                         pool().problem_of(member));
    for (const NodeId node : parts_.host.members())
      if (!parts_.membership.reaches_witness(node, member.id()))
        return fmt::format("node '{}' cannot reach witness {}", node_name(parts_.host.database(), node),
                           member.device());
  }
  if (!has_majority(set, is_current))
    return with_reason("too few of the witnesses are up to date", pool().problems());
  for (const NodeId node : parts_.host.members()) {
    const auto is_reached = [&](const disk::Witness& member) {
      return parts_.membership.reaches_witness(node, member.id());
    };
    if (parts_.membership.reaches_lun(node) && !has_majority(set, is_reached))
      return fmt::format("node '{}' would not reach a majority of the witnesses",
                         node_name(parts_.host.database(), node));
  }
  return {};
}

}  // namespace holdfast::core
