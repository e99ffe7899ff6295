#include "core/cluster/quorum_replacement.h"

#include <algorithm>

#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

constexpr const char* key = "cluster";
constexpr Duration poll_pause = Duration::milliseconds(2);
constexpr Duration replacement_retry = Duration::seconds(1);
// Requests that wait are refused after request_hold_max.
constexpr Duration hold_max = request_hold_max / 2;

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
  if (parts_.quorum.has_witnesses())
    return finish(device, "the quorum has a witness set. Use: holdfast quorum set");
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
  co_await device_.close();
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
  Status ok = co_await device_.open(device);
  if (!ok) co_return ok;
  const ReservationKey own = parts_.quorum.key();
  const auto& seen = parts_.quorum.observation();
  if (!seen || seen->head.superblock.epoch() != own.counter())
    co_return fail(ErrorCode::busy, "the quorum LUN was not read yet. Try again");
  disk::Superblock superblock = seen->head.superblock;
  const auto found = co_await device_.check_unused(parts_.host.database(), superblock);
  if (!found) co_return fail(found.error());
  if (is_same_quorum_lun(*found, superblock))
    co_return fail(ErrorCode::invalid_argument, "the device is the current quorum LUN under another name");
  ok = co_await device_.take(own);  // The next view treats this key as its predecessor.
  if (!ok) co_return ok;

  // The new LUN redirects to the old LUN until the old one names its log. It may be a former quorum LUN that
  // an absent node still uses.
  const uint64_t log_id = superblock.log_id() ^ (own.value * 0x9e3779b97f4a7c15U | 1);
  superblock.set_copy_of(present_device());
  superblock.set_log_id(0);
  ok = co_await device_.write_superblock(superblock);
  if (ok) ok = co_await copy_files(life);
  if (ok) ok = still_due(life);
  if (ok) ok = co_await settle(life);
  if (ok) ok = co_await copy_files(life);  // Copy the captures that arrived in the meantime.
  if (ok) ok = still_due(life);
  if (!ok) co_return ok;

  const disk::Checkpoint state = first_checkpoint(parts_.updates.snapshot(), superblock.epoch());
  const DiskHeartbeat disk_heartbeat{Epoch{superblock.epoch()}, parts_.host.self(), {}, 1, state.sequence()};
  ok = co_await device_.write(superblock.checkpoint_offset_bytes(), encode_checkpoint(state));
  // Erase data that belongs to another log.
  if (ok)
    ok = co_await device_.write(superblock.checkpoint_offset_bytes() + superblock.checkpoint_size_bytes(),
                                std::string(block_bytes, '\0'));
  if (ok) ok = co_await device_.write(disk_heartbeat_offset_bytes, encode_disk_heartbeat(disk_heartbeat));
  superblock.set_log_id(log_id);
  if (ok) ok = co_await device_.write_superblock(superblock);
  if (ok) ok = still_due(life);
  if (!ok) co_return ok;

  auto handed = std::make_shared<std::optional<Status>>();
  parts_.quorum.hand_over(device, log_id, own, [handed](const Status& status) { *handed = status; });
  while (!*handed) co_await parts_.successor.sleep(poll_pause);
  co_return **handed;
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
      Status ok = co_await device_.write(version.place.offset_bytes, std::move(blocks));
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

}  // namespace holdfast::core
