// The arbitration for the quorum reservation (docs/internals/protocols/quorum.md, "Arbitration").

#include "core/quorum/quorum_manager.h"
#include "core/quorum/round.h"

namespace holdfast::core {

Task<LunResult> QuorumManager::read_head(HeadView* head, std::optional<DiskHeartbeat>* disk_heartbeat) {
  auto result = co_await session_.read_head(head, disk_heartbeat);
  if (!result.ok()) co_return result;
  if (head->superblock.has_witnesses() && head->superblock.cluster_id() == config_.cluster_id)
    pool_.activate();
  if (has_witnesses() || follow(*head)) {
    *head = {};
    result.code = ErrorCode::connection_lost;
    result.message = lane_.last_error;
    co_return result;
  }
  remember_head(*head, *disk_heartbeat);
  co_return result;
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
    if (has_witnesses()) {
      arbitrating_ = false;
      wanted_set_.reset();
      request.arbitration_delay = {};
      arbitrate(std::move(request));
      co_return;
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
  if (result.outcome != ArbitrationResult::Outcome::won && session_.keyed()) co_await session_.withdraw();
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
  if (result.outcome == ArbitrationResult::Outcome::won) co_await session_.sweep_losers();
}

}  // namespace holdfast::core
