// After a view change, every update in the log or on any member is completed on all members and logged,
// before new work begins (docs/internals/protocols/updates.md, "Recovery").
#include <algorithm>

#include "core/update/update_manager.h"
#include "model/lun/lineage.h"

namespace holdfast::core {

wire::RecoveryReport UpdateManager::own_report() const {
  wire::RecoveryReport report;
  report.set_received_sequence(received_);
  report.set_received_epoch(pending_.empty() ? committed_epoch_ : pending_.back().epoch());
  report.set_committed_sequence(committed_.value);
  for (const auto& update : pending_) *report.add_pending() = update;
  return report;
}

void UpdateManager::on_view(const View& view, const disk::Superblock* superblock, Instant now) {
  now_ = now;
  view_ = view;
  was_ready_ = was_ready_ || ready_;
  ready_ = false;
  paused_ = true;
  recovering_ = false;
  merged_ = false;
  repairing_ = false;
  in_flight_bytes_ = 0;
  held_back_ = false;
  reports_.clear();
  recovered_log_.reset();
  acked_.clear();
  progress_at_.clear();
  if (!is_owner()) {
    held_.clear();  // their callers send them to the new locker
    log_->reset();
    wire::Peer peer;
    *peer.mutable_recovery_report() = own_report();
    events_.send_peers(NodeSet::of(view_.owner), peer);
    return;
  }
  begin_recovery(*superblock);
}

void UpdateManager::begin_recovery(const disk::Superblock& superblock) {
  recovering_ = true;
  recovery_deadline_ = now_ + limits_.ack_timeout;
  reports_[self_] = own_report();
  if (archive_ && predates_rebuild(state_of_replica(*archive_), superblock)) archive_.reset();
  const bool thorough = superblock.has_witnesses() ? !was_ready_ : committed_.value == 0;
  log_->recover(superblock, {thorough, archive_, logged_mark_},
                [this, epoch = view_.epoch](RecoveredLog log) {
                  if (epoch != view_.epoch || !recovering_) return;
                  if (!log.status) {
                    if (log.status.error().code == ErrorCode::corrupt)
                      events_.on_replica_broken(log.status.error().text());
                    else
                      events_.on_log_trouble(log.status.error().text());
                    return;
                  }
                  if (!log.remark.empty()) events_.trace_update("log: " + log.remark);
                  recovered_log_ = std::move(log);
                  merge_if_complete();
                });
}

void UpdateManager::on_report(NodeId from, const wire::RecoveryReport& report) {
  if (!recovering_ || merged_) return;
  reports_[from] = report;
  merge_if_complete();
}

void UpdateManager::merge_if_complete() {
  if (!recovered_log_ || merged_ || repairing_) return;
  for (const auto& [id, incarnation] : view_.members)
    if (!reports_.count(id)) return;

  const auto& checkpoint = recovered_log_->checkpoint;
  // Pending updates that the checkpoint contains were committed by the previous owner. Apply them normally,
  // so that their callers get an answer and do not retry.
  if (std::any_of(pending_.begin(), pending_.end(), [&](const wire::Update& update) {
        return update.sequence() == checkpoint.sequence() && update.epoch() == checkpoint.last_epoch();
      }))
    apply_through(checkpoint.sequence());
  // A node that formed, or that was behind the checkpoint, begins with the checkpoint.
  if (committed_.value < checkpoint.sequence()) {
    if (auto ok = tree_.load(checkpoint.tree()); !ok) {
      events_.on_replica_broken(fmt::format("the checkpoint cannot be used: {}", ok.error().text()));
      return;
    }
    committed_ = Sequence{checkpoint.sequence()};
    committed_epoch_ = checkpoint.last_epoch();
    pending_.clear();
    received_ = committed_.value;
    events_.on_tree_replaced();
  }
  if (!log_agrees()) return repair_log();
  std::map<uint64_t, const wire::Update*> found;  // in reports_ and recovered_log_
  auto add = [&](const wire::Update& update) {
    if (update.sequence() <= committed_.value) return;
    auto& slot = found[update.sequence()];
    if (slot == nullptr || update.epoch() > slot->epoch()) slot = &update;
  };
  for (const auto& [id, report] : reports_)
    for (const auto& update : report.pending()) add(update);
  for (const auto& update : recovered_log_->updates) add(update);

  const uint64_t base = committed_.value;
  const uint64_t base_epoch = committed_epoch_;
  pending_.clear();
  received_ = base;
  forget_uncommitted();
  tip_ = tree_;
  disk::LogBatch batch;
  batch.set_epoch_start(true);
  const uint64_t logged = log_->last_sequence();
  for (const auto& [sequence, update] : found) {
    if (sequence != received_ + 1) break;
    tip_.apply(update->transaction(), Sequence{sequence}, Tree::NoticeDetail::nothing);
    remember(*update);
    if (sequence > logged) *batch.add_updates() = *update;
    pending_.push_back(*update);
    received_ = sequence;
  }
  if (logged > received_) {
    events_.on_replica_broken(
        fmt::format("the log ends at update {}, but updates after {} are missing", logged, received_));
    return;
  }
  if (!recovered_log_->renew && log_->fits(batch.ByteSizeLong(), 1))
    return complete_merge(batch, base, base_epoch);
  renew_log(base, base_epoch);
}

// Many short views can fill the log without a checkpoint. The recovered updates then go into a checkpoint
// instead of the log.
void UpdateManager::renew_log(uint64_t base, uint64_t base_epoch) {
  repairing_ = true;
  events_.trace_update(
      fmt::format("The log on the quorum LUN is {}. Restarting it with a checkpoint of update {}",
                  recovered_log_->renew ? "damaged" : "full", received_));
  log_->begin_new_log(view_.epoch.value, received_);
  disk::Checkpoint checkpoint;
  checkpoint.set_sequence(received_);
  checkpoint.set_last_epoch(pending_.empty() ? committed_epoch_ : pending_.back().epoch());
  const auto written = [this, base, base_epoch, epoch = view_.epoch](const Status& status) {
    if (epoch != view_.epoch || !recovering_) return;
    repairing_ = false;
    if (!status) return events_.on_log_trouble(status.error().text());
    disk::LogBatch batch;
    batch.set_epoch_start(true);
    complete_merge(batch, base, base_epoch);
  };
  log_->checkpoint(checkpoint, written, tip_.serialized_as_field(disk::Checkpoint::kTreeFieldNumber));
}

// pending_ has all recovered updates, and `batch` has those that the log lacks. Members receive their missing
// updates after `base`.
void UpdateManager::complete_merge(const disk::LogBatch& batch, uint64_t base, uint64_t base_epoch) {
  merged_ = true;
  recovery_target_ = sent_ = received_;
  recovery_deadline_ = now_ + limits_.ack_timeout;
  durable_ = 0;
  for (const auto& [id, incarnation] : view_.members) {
    if (id == self_) continue;
    progress_at_[id] = now_;
    bring_up_to_date(id, reports_[id], base, base_epoch);
  }
  const uint64_t target = received_;
  log_->append(view_.epoch.value, batch, [this, target, epoch = view_.epoch](const Status& status) {
    if (epoch != view_.epoch) return;
    if (!status) {
      events_.on_log_trouble(status.error().text());
      return;
    }
    durable_ = std::max(durable_, target);
    advance_commit();
  });
}

// Returns true if the log matches the committed history. Equal sequence and epoch imply equal predecessors.
// Bit rot, or a late write after the target forgot its reservation, can break this.
bool UpdateManager::log_agrees() const {
  const auto& log = *recovered_log_;
  if (log.checkpoint.sequence() == committed_.value) return log.checkpoint.last_epoch() == committed_epoch_;
  std::map<uint64_t, uint64_t> newest;  // The epoch of each member's newest update, by sequence.
  newest[committed_.value] = committed_epoch_;
  for (const auto& [id, report] : reports_)
    for (const auto& update : report.pending())
      newest[update.sequence()] = std::max(newest[update.sequence()], update.epoch());
  bool reaches = false;
  for (const auto& update : log.updates) {
    auto held = newest.find(update.sequence());
    if (held != newest.end() && update.epoch() < held->second) return false;
    if (update.sequence() == committed_.value) {
      if (update.epoch() != committed_epoch_) return false;
      reaches = true;
    }
  }
  return reaches;
}

void UpdateManager::repair_log() {
  repairing_ = true;
  events_.trace_update(
      fmt::format("The log on the quorum LUN lacks committed updates up to {}. Restarting it with a "
                  "checkpoint of this node",
                  committed_.value));
  log_->begin_new_log(view_.epoch.value, committed_.value);
  const disk::Checkpoint checkpoint = snapshot();
  log_->checkpoint(checkpoint, [this, checkpoint, epoch = view_.epoch](const Status& status) {
    if (epoch != view_.epoch || !recovering_) return;
    repairing_ = false;
    if (!status) return events_.on_log_trouble(status.error().text());
    recovered_log_->checkpoint = checkpoint;
    recovered_log_->updates.clear();
    merge_if_complete();
  });
}

void UpdateManager::bring_up_to_date(NodeId member, const wire::RecoveryReport& report, uint64_t base,
                                     uint64_t base_epoch) {
  uint64_t has = report.received_sequence();
  uint64_t same_epoch = base_epoch;
  for (const auto& update : pending_)
    if (update.sequence() == has) same_epoch = update.epoch();
  const bool known = has >= base && has <= received_ && has != 0 && report.received_epoch() == same_epoch &&
                     report.committed_sequence() <= has;
  if (!known) {
    wire::Peer peer;
    auto* snapshot = peer.mutable_recovery_snapshot();
    snapshot->set_sequence(base);
    snapshot->set_last_epoch(base_epoch);
    *snapshot->mutable_tree() = tree_.to_proto();
    events_.send_peers(NodeSet::of(member), peer);
    has = base;
    acked_[member] = 0;
  } else {
    acked_[member] = has;
  }
  wire::Peer peer;
  for (const auto& update : pending_)
    if (update.sequence() > has) *peer.mutable_update_order()->add_updates() = update;
  if (peer.has_update_order()) events_.send_peers(NodeSet::of(member), peer);
}

void UpdateManager::finish_recovery() {
  recovering_ = false;
  archive_.reset();
  recovery_deadline_ = Instant::infinite();
  wire::Peer peer;
  peer.mutable_recovery_done()->set_sequence(recovery_target_);
  send_all(peer);
  ready_ = true;
  paused_ = false;
  apply_through(recovery_target_);
  maybe_checkpoint();  // Many short views can leave little room for new updates.
  events_.on_recovered(now_);
  dispatch_all_again();
  order_held();
}

}  // namespace holdfast::core
