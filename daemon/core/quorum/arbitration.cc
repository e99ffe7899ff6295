// The arbitration for the quorum reservation (docs/internals/protocols/quorum.md, "Arbitration").

#include "core/quorum/quorum_manager.h"
#include "core/quorum/round.h"

namespace holdfast::core {

Task<LunResult> QuorumManager::simple(LunOp::Kind kind, ReservationKey own, ReservationKey other) {
  LunOp op;
  op.kind = kind;
  op.own = own;
  op.other = other;
  op.abort = kind == LunOp::Kind::preempt && lane_.preempt_and_abort;
  op.deadline = config_.op_deadline;
  auto result = co_await lane_.run(std::move(op));
  if (result.ok() && kind == LunOp::Kind::register_key) key_ = other, key_session_ = lane_.session;
  if (result.ok() && kind == LunOp::Kind::register_ignore) key_ = own, key_session_ = lane_.session;
  co_return result;
}

Task<LunResult> QuorumManager::read_head(HeadView* head, std::optional<DiskHeartbeat>* disk_heartbeat) {
  LunOp op;
  op.kind = LunOp::Kind::read;
  op.size_bytes = head_bytes;
  op.deadline = config_.op_deadline;
  auto result = co_await lane_.run(std::move(op));
  if (result.ok() && result.data.size() == head_bytes) {
    *head = decode_superblocks(result.data);
    if (follow(*head)) {
      *head = {};
      result.code = ErrorCode::connection_lost;
      result.message = lane_.last_error;
      co_return result;
    }
    auto b = decode_disk_heartbeat(result.data.data() + disk_heartbeat_offset_bytes);
    *disk_heartbeat = b ? std::optional(*b) : std::nullopt;
    remember_head(*head, *disk_heartbeat);
  }
  co_return result;
}

Task<bool> QuorumManager::write_superblock(const disk::Superblock& superblock) {
  for (int copy = 0; copy < 2; ++copy) {
    LunOp op;
    op.kind = LunOp::Kind::write;
    op.offset_bytes = superblock_offset_bytes + copy * block_bytes;
    op.data = encode_superblock(superblock, copy);
    op.deadline = config_.op_deadline;
    auto result = co_await lane_.run(std::move(op));
    if (!result.ok()) co_return false;
  }
  co_return true;
}

// Builds the next superblock. A win on a copy turns it into the real quorum LUN.
disk::Superblock QuorumManager::succeed(disk::Superblock last, const ArbitrationRequest& request) const {
  last.clear_copy_of();
  last.set_epoch(request.view.epoch());
  last.set_holder(static_cast<uint32_t>(config_.self.value));
  *last.mutable_members() = request.view.members();
  if (!request.configured.empty()) last.set_configured_nodes(request.configured.bits());
  last.set_orderly_shutdown(request.orderly_shutdown);
  return last;
}

Task<void> QuorumManager::arbitration_job(ArbitrationRequest request) {
  const Instant begun = lane_.now();
  ArbitrationResult result;
  result.epoch = Epoch{request.view.epoch()};
  if (request.arbitration_delay.ns > 0) {
    // Safety does not depend on this delay. While the owner is alive, it lets the better set win.
    co_await lane_.sleep(request.arbitration_delay);
  }
  const Instant contest = lane_.now();

  int rounds = 0;
  while (true) {
    lane_.last_error.clear();
    bool open = co_await lane_.ensure_open(config_.open_deadline);
    if (open) {
      Round round(*this, request, result);
      const auto outcome = co_await round.run();
      if (outcome == Round::Outcome::passed) {
        superblock_ = round.superblock();
        result.outcome = ArbitrationResult::Outcome::won;
        break;
      }
      if (outcome == Round::Outcome::lost) {
        result.outcome = ArbitrationResult::Outcome::lost;
        break;
      }
      ++rounds;
    }
    if (lane_.now() - begun > request.time_limit) {
      result.outcome = ArbitrationResult::Outcome::unreachable;
      result.reason = lane_.last_error.empty() ? "the quorum LUN does not answer" : lane_.last_error;
      break;
    }
    ++result.retries;
    result.retry_reason =
        lane_.last_error.empty() ? "the reservation changed during the attempt" : lane_.last_error;
    co_await lane_.sleep(lane_.open && rounds < arbitration_quick_rounds ? arbitration_pause_quick
                                                                         : arbitration_pause);
  }
  if (result.outcome != ArbitrationResult::Outcome::won && keyed()) {
    Round last(*this, request, result);
    co_await last.withdraw();
  }
  result.contest = lane_.now() - contest;
  last_arbitration_ = result.contest;
  arbitrating_ = false;
  if (result.outcome == ArbitrationResult::Outcome::won) {
    holding_ = true;
    epoch_ = result.epoch;
    degraded_ = false;
    arbitrating_since_ = {};
    rekey_reported_ = false;
    reaches_ = true;
    mismatch_.clear();
    next_disk_heartbeat_ = lane_.now();
    next_watch_ = Instant::infinite();
  }
  events_.on_arbitrated(result);
  if (result.outcome == ArbitrationResult::Outcome::won) co_await sweep_losers(key_);
}

Task<void> QuorumManager::sweep_losers(ReservationKey own) {
  auto keys = co_await simple(LunOp::Kind::read_keys);
  if (!keys.ok()) co_return;
  std::vector<ReservationKey> losers;
  for (auto key : keys.keys)
    if (key != own && key.tag() == config_.tag && key.counter() < own.counter() && !is_in(key, losers))
      losers.push_back(key);
  for (auto key : losers) {
    const LunResult swept = co_await simple(LunOp::Kind::preempt, own, key);
    if (swept.session_lost()) co_return;  // The next winner removes these keys.
  }
  if (!losers.empty()) keys = co_await simple(LunOp::Kind::read_keys);
  if (keys.ok()) registered_ = keys.keys;
}

}  // namespace holdfast::core
