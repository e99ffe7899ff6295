#include "core/cluster/quorum_replacement.h"

#include <algorithm>

#include "model/properties/fields.h"
#include "model/state/disks.h"

namespace holdfast::core {
namespace {

constexpr const char* key = "cluster";
constexpr uint64_t chunk_bytes = 256 * 1024;
constexpr uint64_t blank_bytes = 1024 * 1024;  // The range that holds the signatures of disk contents.
constexpr Duration poll_pause = Duration::milliseconds(2);
constexpr Duration replacement_retry = Duration::seconds(1);
// Requests that wait are refused after request_hold_max.
constexpr Duration hold_max = request_hold_max / 2;

tl::unexpected<Error> trouble(const char* what, const LunResult& result) {
  return fail(result.code, std::string(what) + ": " + result.message);
}

}  // namespace

void QuorumReplacement::on_time(Instant now) {
  // This runs after every event, so the cheap conditions come first.
  const bool in_charge = parts_.host.is_locker() && parts_.host.ready();
  const std::string device =
      in_charge ? parts_.host.database().get(key, cluster::QuorumReplaceBy) : std::string();
  if (device.empty()) {
    wake_at_ = Instant::infinite();
    return;
  }
  if (running_ || proposing_) return;
  if (present_device() == device) return finish(device, "");
  if (wake_at_ != Instant::infinite() && now < wake_at_) return;
  wake_at_ = now + replacement_retry;
  running_ = true;
  parts_.successor.push([this, device, life = life_] { return job(device, life); });
}

const std::string& QuorumReplacement::present_device() const {
  return parts_.lane.device().empty() ? configured_ : parts_.lane.device();
}

void QuorumReplacement::finish(const std::string& device, const std::string& problem) {
  Edit edit;
  edit.require_equal(key, cluster::QuorumReplaceBy, device).unset(key, cluster::QuorumReplaceBy);
  if (problem.empty())
    edit.set(key, cluster::QuorumDevice, device);
  else
    edit.set(key, cluster::QuorumReplaceProblem, problem);
  if (!problem.empty()) parts_.host.event("QUORUM_DEVICE", "quorum", device, present_device(), problem);
  proposing_ = true;
  parts_.host.propose(edit.done(),
                      problem.empty() ? fmt::format("the quorum is now on {}", device)
                                      : fmt::format("the quorum stays where it is: {}", problem),
                      [this](const Status&) { proposing_ = false; });
}

Task<void> QuorumReplacement::job(std::string device, uint64_t life) {
  const Status done = co_await replace(device, life);
  // A new view resets the pause by itself.
  if (life == life_ && !done) parts_.updates.hold(false);
  holds_files_ = running_ = false;
  if (parts_.successor.open) {
    LunOp op;
    op.kind = LunOp::Kind::close;
    co_await parts_.successor.run(std::move(op));
  }
  // After a view change, the locker starts again.
  if (!done && life == life_ && parts_.quorum.may_write()) finish(device, done.error().text());
}

Status QuorumReplacement::still_due(uint64_t life) const {
  if (life == life_ && parts_.quorum.may_write()) return {};
  return fail(ErrorCode::no_quorum, "the cluster membership changed during the operation. Try again");
}

Task<Status> QuorumReplacement::replace(std::string device, uint64_t life) {
  // The old LUN may already name the new LUN if the answer to an earlier attempt was lost. The new LUN must
  // then not be overwritten, and the next arbitration finds out.
  if (auto due = still_due(life); !due) co_return due;
  copied_.clear();
  parts_.successor.turn_to(device);
  const bool open = co_await parts_.successor.ensure_open(lun_open_max);
  if (!open)
    co_return fail(ErrorCode::unreachable,
                   fmt::format("the new LUN cannot be opened: {}", parts_.successor.last_error));
  const ReservationKey own = parts_.quorum.key();
  const auto& seen = parts_.quorum.observation();
  if (!seen || seen->head.superblock.epoch() != own.counter())
    co_return fail(ErrorCode::busy, "the quorum LUN was not read yet. Try again");
  disk::Superblock superblock = seen->head.superblock;
  Status ok = co_await look(superblock);
  if (ok) ok = co_await take(own);
  if (!ok) co_return ok;

  // The new LUN redirects to the old LUN until the old one names its log. It may be a former quorum LUN that
  // an absent node still uses.
  const uint64_t log_id = superblock.log_id() ^ (own.value * 0x9e3779b97f4a7c15U | 1);
  superblock.set_copy_of(present_device());
  superblock.set_log_id(0);
  ok = co_await write_superblock(superblock);
  if (ok) ok = co_await copy_files(life);
  if (ok) ok = still_due(life);
  if (ok) ok = co_await settle(life);
  if (ok) ok = co_await copy_files(life);  // Copy the captures that arrived in the meantime.
  if (ok) ok = still_due(life);
  if (!ok) co_return ok;

  const disk::Checkpoint state = first_checkpoint(parts_.updates.snapshot(), superblock.epoch());
  const DiskHeartbeat disk_heartbeat{Epoch{superblock.epoch()}, parts_.host.self(), {}, 1, state.sequence()};
  ok = co_await write(superblock.checkpoint_offset_bytes(), encode_checkpoint(state));
  // Erase data that belongs to another log.
  if (ok)
    ok = co_await write(superblock.checkpoint_offset_bytes() + superblock.checkpoint_size_bytes(),
                        std::string(block_bytes, '\0'));
  if (ok) ok = co_await write(disk_heartbeat_offset_bytes, encode_disk_heartbeat(disk_heartbeat));
  superblock.set_log_id(log_id);
  if (ok) ok = co_await write_superblock(superblock);
  if (ok) ok = still_due(life);
  if (!ok) co_return ok;

  auto handed = std::make_shared<std::optional<Status>>();
  parts_.quorum.hand_over(device, log_id, own, [handed](const Status& status) { *handed = status; });
  while (!*handed) co_await parts_.successor.sleep(poll_pause);
  co_return **handed;
}

// Checks that the new LUN is large enough and unused.
Task<Status> QuorumReplacement::look(const disk::Superblock& now) {
  uint64_t needed = std::max(quorum_lun_bytes_min, now.log_start_bytes() + now.log_size_bytes());
  const Tree& tree = parts_.host.database();
  if (auto unused = check_not_a_data_disk(tree, parts_.successor.device(), parts_.successor.identities);
      !unused)
    co_return unused;
  for (const auto& resource : tree.children("resources"))
    for (const auto& version : versions_of(tree, resource))
      needed = std::max(needed, round_up_block(version.place.offset_bytes + version.place.size_bytes));
  if (parts_.successor.lun_bytes < needed)
    co_return fail(ErrorCode::full,
                   fmt::format("the new LUN has {} MiB, but {} MiB are needed",
                               parts_.successor.lun_bytes >> 20, (needed + (1 << 20) - 1) >> 20));
  std::string start;
  while (start.size() < blank_bytes) {
    LunOp op;
    op.kind = LunOp::Kind::read;
    op.offset_bytes = start.size();
    op.size_bytes = chunk_bytes;
    op.deadline = lun_command_max;
    auto part = co_await parts_.successor.run(std::move(op));
    if (!part.ok()) co_return trouble("the new LUN cannot be read", part);
    start += part.data;
  }
  const HeadView head = decode_superblocks(start);
  const disk::Superblock& there = head.superblock;
  if (head.valid && there.cluster_id() != cluster_id_)
    co_return fail(ErrorCode::foreign,
                   fmt::format("the new LUN contains the quorum of cluster '{}'. Choose another LUN, or run "
                               "on that cluster: holdfast cluster destroy --wipe-quorum",
                               there.cluster_name()));
  if (head.valid && there.log_id() == now.log_id() && there.moved_to().empty() && there.copy_of().empty())
    co_return fail(ErrorCode::invalid_argument, "the device is the current quorum LUN under another name");
  if (head.valid && there.epoch() > now.epoch())
    co_return fail(ErrorCode::no_quorum,
                   "a newer membership of this cluster uses the LUN. Choose another LUN");
  if (!head.valid && start.find_first_not_of('\0') != std::string::npos)
    co_return fail(
        ErrorCode::foreign,
        "the new LUN contains other data. If you no longer need it, write zeros over the first MiB");
  co_return Status{};
}

Task<Status> QuorumReplacement::simple(LunOp::Kind kind, ReservationKey own, ReservationKey other) {
  LunOp op;
  op.kind = kind;
  op.own = own;
  op.other = other;
  op.abort = kind == LunOp::Kind::preempt && parts_.successor.preempt_and_abort;
  op.deadline = lun_command_max;
  auto result = co_await parts_.successor.run(std::move(op));
  if (kind == LunOp::Kind::lun_reset && result.code == ErrorCode::unsupported)
    co_return fail(result.code, "the new LUN has no LUN reset", 0,
                   "Test it with: holdfast disk probe --exercise DEVICE");
  if (!result.ok()) co_return trouble("the new LUN cannot be reserved", result);
  co_return Status{};
}

Task<Result<ReservationKey>> QuorumReplacement::holder() {
  LunOp op;
  op.kind = LunOp::Kind::read_reservation;
  op.deadline = lun_command_max;
  auto held = co_await parts_.successor.run(std::move(op));
  if (!held.ok()) co_return trouble("the reservation of the new LUN cannot be read", held);
  if (!held.holder.is_none() && !held.write_exclusive)
    co_return fail(ErrorCode::busy,
                   fmt::format("the LUN is reserved as a data disk by key {}", to_string(held.holder)), 0,
                   "If its data is no longer needed, run: holdfast disk release DEVICE");
  co_return held.holder;
}

// Fences any earlier locker that started the same move and was paused. The key is that of the current view,
// which the next view treats as its predecessor.
Task<Status> QuorumReplacement::take(ReservationKey own) {
  auto held = co_await holder();
  if (!held) co_return fail(held.error());
  if (!held->is_none() && (held->tag() != own.tag() || held->counter() > own.counter()))
    co_return fail(ErrorCode::busy, fmt::format("the new LUN is reserved by key {}. If no host uses it any "
                                                "more, run: holdfast disk release --force DEVICE",
                                                to_string(*held)));
  const auto needs_abort = [this](const Status& reset) {
    return !reset && reset.error().code == ErrorCode::unsupported && parts_.successor.preempt_and_abort;
  };
  // PREEMPT AND ABORT cannot end the writes of a nexus that has lost its registration.
  if (held->is_none() && parts_.successor.preempt_and_abort) {
    const Status reset = co_await simple(LunOp::Kind::lun_reset);
    if (needs_abort(reset))
      co_return fail(ErrorCode::unsupported,
                     "the new LUN is not reserved, and has no LUN reset to stop earlier writes", 0,
                     "When no host writes to it, run: holdfast disk reserve --quorum DEVICE");
    if (!reset) co_return reset;
  }
  Status ok = co_await simple(LunOp::Kind::register_ignore, own);
  if (!ok) co_return ok;
  // The outcome is read back below. The reset aborts writes in flight.
  if (held->is_none())
    co_await simple(LunOp::Kind::reserve, own);
  else
    co_await simple(LunOp::Kind::preempt, own, *held);
  ok = co_await simple(LunOp::Kind::lun_reset);
  if (needs_abort(ok) && !held->is_none()) ok = co_await simple(LunOp::Kind::preempt, own, own);
  if (!ok) co_return ok;
  auto now = co_await holder();
  if (!now) co_return fail(now.error());
  if (*now != own)
    co_return fail(ErrorCode::busy,
                   fmt::format("key {} has taken the reservation of the new LUN", to_string(*now)));
  co_return Status{};
}

Task<Status> QuorumReplacement::copy_files(uint64_t life) {
  const std::vector<std::string> resources = parts_.host.database().children("resources");
  for (const auto& resource : resources) {
    const auto versions = versions_of(parts_.host.database(), resource);
    for (const auto& version : versions) {
      auto known = copied_.find(version.place.offset_bytes);
      if (known != copied_.end() && known->second == version.crc) continue;
      auto read = std::make_shared<std::optional<Result<std::string>>>();
      parts_.checkpoints.read(resource, version.number,
                              [read](Result<std::string> data) { *read = std::move(data); });
      while (!*read) co_await parts_.successor.sleep(poll_pause);
      if (auto ok = still_due(life); !ok) co_return ok;
      const Result<std::string>& data = **read;
      if (!data && data.error().code == ErrorCode::not_found) continue;  // deleted meanwhile
      if (!data)
        co_return fail(data.error().code,
                       fmt::format("files of resource '{}': {}", resource, data.error().text()));
      std::string blocks = *data;
      blocks.resize(round_up_block(blocks.size()), '\0');
      Status ok = co_await write(version.place.offset_bytes, std::move(blocks));
      if (!ok) co_return ok;
      copied_[version.place.offset_bytes] = version.crc;
    }
  }
  co_return Status{};
}

// Waits until no update or capture is pending.
Task<Status> QuorumReplacement::settle(uint64_t life) {
  const Instant until = parts_.successor.now() + hold_max;
  holds_files_ = true;
  while (parts_.checkpoints.storing() && parts_.successor.now() < until)
    co_await parts_.successor.sleep(poll_pause);
  parts_.updates.hold(true);
  while (!parts_.updates.settled() && parts_.successor.now() < until && still_due(life))
    co_await parts_.successor.sleep(poll_pause);
  if (parts_.checkpoints.storing() || !parts_.updates.settled())
    co_return fail(ErrorCode::timeout, "pending updates did not finish in time. Try again");
  co_return Status{};
}

Task<Status> QuorumReplacement::write(uint64_t offset_bytes, std::string data) {
  for (uint64_t at = 0; at < data.size(); at += chunk_bytes) {
    LunOp op;
    op.kind = LunOp::Kind::write;
    op.offset_bytes = offset_bytes + at;
    op.data = data.substr(at, chunk_bytes);
    op.deadline = lun_command_max;
    auto written = co_await parts_.successor.run(std::move(op));
    if (!written.ok()) co_return trouble("the new LUN cannot be written", written);
  }
  co_return Status{};
}

Task<Status> QuorumReplacement::write_superblock(const disk::Superblock& superblock) {
  for (int copy = 0; copy < 2; ++copy) {
    Status ok =
        co_await write(superblock_offset_bytes + copy * block_bytes, encode_superblock(superblock, copy));
    if (!ok) co_return ok;
  }
  co_return Status{};
}

}  // namespace holdfast::core
