#include "core/update/update_manager.h"

#include <algorithm>

#include "base/assert.h"
#include "base/text/utf8.h"

namespace holdfast::core {
namespace {
constexpr size_t remembered_requests_max = 8192;
// A cause is limited so that it fits into a log record with its transaction.
constexpr size_t cause_bytes_max = 4096;
}  // namespace

UpdateManager::UpdateManager(NodeId self, Incarnation incarnation, UpdateLog& log, UpdateEvents& events)
    : self_(self), incarnation_(incarnation), log_(&log), events_(events) {}

void UpdateManager::submit(Transaction transaction, std::string cause, Instant now, Done done) {
  now_ = now;
  uint64_t id = next_request_++;
  requests_[id] = Request{transaction.SerializeAsString(), std::move(cause), std::move(done),
                          now + limits_.request_timeout};
  if (ready_ && !paused_) dispatch(id, std::move(transaction));
}

void UpdateManager::worked_on(const Transaction& transaction) {
  if (transaction.changes_size() + transaction.preconditions_size() > limits_.bulk_items) busy_at_ = now_;
}

// Resends all requests after a view change. The locker recognizes duplicates.
void UpdateManager::dispatch_all_again() {
  for (auto it = requests_.begin(); it != requests_.end();) {
    const auto& [id, request] = *it++;
    if (Transaction transaction; transaction.ParseFromString(request.transaction))
      dispatch(id, std::move(transaction));
    else
      finish_request(id,
                     fail(ErrorCode::invalid_argument,
                          "Cannot apply the change: it contains text that is not valid UTF-8"),
                     {});
  }
}

// Sends the request to the locker.
void UpdateManager::dispatch(uint64_t id, Transaction transaction) {
  const Request& r = requests_[id];
  if (is_owner()) return handle_request({self_, incarnation_, id, std::move(transaction), r.cause});
  wire::Peer peer;
  auto* m = peer.mutable_update_request();
  m->set_request(id);
  *m->mutable_transaction() = std::move(transaction);
  m->set_cause(r.cause);
  events_.send_peers(NodeSet::of(view_.owner), peer);
}

void UpdateManager::finish_request(uint64_t id, const Status& status, Sequence sequence) {
  auto it = requests_.find(id);
  if (it == requests_.end()) return;
  auto done = std::move(it->second.done);
  requests_.erase(it);
  if (done) done(status, sequence);
}

// Request numbers restart with each incarnation, so a reply goes only to the incarnation that asked.
void UpdateManager::reply(NodeId origin, Incarnation incarnation, uint64_t request, const Status& status,
                          Sequence sequence) {
  if (!view_.contains(origin, incarnation)) return;
  if (origin == self_) {
    finish_request(request, status, sequence);
    return;
  }
  wire::Peer peer;
  auto* m = peer.mutable_update_reply();
  m->set_request(request);
  m->set_sequence(sequence.value);
  if (!status) {
    m->set_error(static_cast<uint32_t>(status.error().code));
    m->set_message(status.error().text());
  }
  events_.send_peers(NodeSet::of(origin), peer);
}

bool UpdateManager::may_order(const Asked& next) const {
  if (busy()) return false;
  // A larger request is shortened or refused later.
  const size_t next_bytes = std::min(next.transaction.ByteSizeLong() + next.cause.size(),
                                     TreeLimits::transaction_bytes_max + cause_bytes_max);
  return ready_ && !paused_ && log_->ready() && !held_back_ && pending_.size() < limits_.in_flight_max &&
         in_flight_bytes_ < limits_.in_flight_bytes_max &&
         log_->fits(in_flight_bytes_ + next_bytes, pending_.size() + 1);
}

void UpdateManager::handle_request(Asked asked) {
  HOLDFAST_ASSERT(is_owner());
  const RequestId id{asked.origin.value, asked.incarnation.value, asked.request};
  if (auto it = known_.find(id); it != known_.end()) {
    if (it->second <= committed_.value)
      reply(asked.origin, asked.incarnation, asked.request, {}, Sequence{it->second});
    return;  // A pending request is answered at its commit.
  }
  for (const auto& [held, deadline] : held_)
    if (RequestId{held.origin.value, held.incarnation.value, held.request} == id) return;
  worked_on(asked.transaction);
  if (!held_.empty() || !may_order(asked)) {
    held_.push_back({std::move(asked), now_ + limits_.hold_timeout});
    order_held();
    return;
  }
  order(std::move(asked));
}

void UpdateManager::order_held() {
  while (!held_.empty() && may_order(held_.front().asked)) {
    Held next = std::move(held_.front());
    held_.pop_front();
    order(std::move(next.asked));
  }
}

void UpdateManager::order(Asked asked) {
  HOLDFAST_ASSERT(ready_ && !paused_);
  HOLDFAST_ASSERT(pending_.size() < limits_.in_flight_max);
  worked_on(asked.transaction);
  if (auto ok = tip_.check(asked.transaction); !ok) {
    reply(asked.origin, asked.incarnation, asked.request, ok, {});
    return;
  }
  wire::Update update;
  update.set_sequence(++received_);
  update.set_epoch(view_.epoch.value);
  update.set_origin(static_cast<uint32_t>(asked.origin.value));
  update.set_origin_incarnation(asked.incarnation.value);
  update.set_request(asked.request);
  // The preconditions are not needed after validation.
  update.mutable_transaction()->mutable_changes()->Swap(asked.transaction.mutable_changes());
  update.set_cause(to_utf8(asked.cause, cause_bytes_max));
  update.set_wall_time_ms(events_.wall_ms());
  ++ordered_total_;
  tip_.apply(update.transaction(), Sequence{update.sequence()}, Tree::NoticeDetail::nothing);
  remember(update);
  in_flight_bytes_ += update.ByteSizeLong();
  pending_.push_back(std::move(update));
  begin_round(committed_.value);
}

// Sends and logs all updates since the last round, unless that round is still running. They share one
// acknowledgement and one log record. The message also announces `committed`.
bool UpdateManager::begin_round(uint64_t committed) {
  if (sent_ != committed || received_ == sent_ || paused_ || busy()) return false;
  wire::Peer peer;
  auto* order = peer.mutable_update_order();
  order->set_committed(committed);
  HOLDFAST_ASSERT(sent_ < received_ && received_ - sent_ <= pending_.size());
  // The updates are lent to the message and the batch, and are returned before any callback runs.
  const auto first = pending_.end() - static_cast<ptrdiff_t>(received_ - sent_);
  for (auto it = first; it != pending_.end(); ++it) {
    worked_on(it->transaction());
    order->add_updates()->Swap(&*it);
  }
  sent_ = received_;
  for (auto& [id, at] : progress_at_) at = now_;
  send_all(peer);
  disk::LogBatch batch;
  batch.mutable_updates()->Swap(order->mutable_updates());
  SerializedBatch serialized(batch);
  std::swap_ranges(first, pending_.end(), batch.mutable_updates()->begin());
  log_->append(view_.epoch.value, std::move(serialized),
               [this, last = sent_, epoch = view_.epoch](const Status& status) {
                 if (epoch != view_.epoch) return;
                 if (!status) {
                   if (status.error().code == ErrorCode::full) events_.trace_update(status.error().text());
                   events_.on_log_trouble(status.error().text());
                   return;
                 }
                 durable_ = std::max(durable_, last);
                 advance_commit();
               });
  return true;
}

void UpdateManager::send_all(wire::Peer& message) {
  events_.send_peers(view_.set() - NodeSet::of(self_), message);
}

void UpdateManager::advance_commit() {
  if (!is_owner() || (recovering_ && !merged_)) return;
  uint64_t through = std::min(durable_, sent_);
  for (const auto& [id, incarnation] : view_.members)
    if (id != self_) through = std::min(through, acked_[id]);
  if (recovering_) {
    if (through >= recovery_target_) finish_recovery();
    return;
  }
  if (through <= committed_.value) return;
  // The commit precedes the replies on the ordered channel, so a caller has applied its update when it gets
  // the answer.
  if (log_->filling() || !begin_round(through)) {
    wire::Peer peer;
    peer.mutable_committed()->set_sequence(through);
    send_all(peer);
  }
  apply_through(through);
  maybe_checkpoint();
  order_held();
  begin_round(committed_.value);
}

void UpdateManager::apply_through(uint64_t sequence) {
  while (!pending_.empty() && pending_.front().sequence() <= sequence) {
    wire::Update update = std::move(pending_.front());
    pending_.pop_front();
    HOLDFAST_ASSERT(update.sequence() == committed_.value + 1);  // I2
    auto notices = tree_.apply(update.transaction(), Sequence{update.sequence()},
                               Tree::NoticeDetail::without_new_values);
    worked_on(update.transaction());
    committed_ = Sequence{update.sequence()};
    committed_epoch_ = update.epoch();
    remember(update);
    const NodeId origin{update.origin()};
    const Incarnation incarnation{update.origin_incarnation()};
    const uint64_t request = update.request();
    const Sequence sequence_done = committed_;
    if (in_flight_bytes_ > 0)
      in_flight_bytes_ -=
          pending_.empty() ? in_flight_bytes_ : std::min(in_flight_bytes_, update.ByteSizeLong());
    events_.on_committed_update(std::move(update), std::move(notices));
    if (origin == self_ && incarnation == incarnation_)
      finish_request(request, {}, sequence_done);
    else if (is_owner())
      reply(origin, incarnation, request, {}, sequence_done);
  }
}

void UpdateManager::remember(const wire::Update& update) {
  RequestId id{update.origin(), update.origin_incarnation(), update.request()};
  if (!known_.emplace(id, update.sequence()).second) return;
  known_order_.push_back(id);
  if (known_order_.size() > remembered_requests_max) {
    known_.erase(known_order_.front());
    known_order_.pop_front();
  }
}

// These updates are not in the surviving history, so a resend counts as new.
void UpdateManager::forget_uncommitted() {
  std::erase_if(known_order_, [&](const RequestId& id) {
    auto it = known_.find(id);
    const bool stale = it != known_.end() && it->second > committed_.value;
    if (stale) known_.erase(it);
    return stale;
  });
}

void UpdateManager::maybe_checkpoint() {
  const bool between_rounds = sent_ == committed_.value && log_->idle();
  if (!is_owner() || !between_rounds || !log_->wants_checkpoint() || busy()) return;
  disk::Checkpoint checkpoint;
  checkpoint.set_sequence(committed_.value);
  checkpoint.set_last_epoch(committed_epoch_);
  const auto written = [this, epoch = view_.epoch](const Status& status) {
    if (epoch == view_.epoch && !status) events_.on_log_trouble(status.error().text());
  };
  log_->checkpoint(checkpoint, written, tree_.serialized_as_field(disk::Checkpoint::kTreeFieldNumber));
}

disk::Checkpoint UpdateManager::snapshot() const {
  disk::Checkpoint checkpoint;
  checkpoint.set_sequence(committed_.value);
  checkpoint.set_last_epoch(committed_epoch_);
  *checkpoint.mutable_tree() = tree_.to_proto();
  return checkpoint;
}

void UpdateManager::hold(bool yes) {
  held_back_ = yes;
  if (!yes && is_owner()) order_held();
}

void UpdateManager::receive(wire::Update update) {
  if (update.sequence() <= received_) return;  // sent again after a change of network or view
  if (update.sequence() != received_ + 1) {
    events_.on_replica_broken(
        fmt::format("update {} arrived after {}, so an update is missing", update.sequence(), received_));
    return;
  }
  received_ = update.sequence();
  pending_.push_back(std::move(update));
}

void UpdateManager::pause() {
  paused_ = true;
  recovery_deadline_ = Instant::infinite();
}

void UpdateManager::on_message(NodeId from, wire::Peer m, Instant now) {
  now_ = now;
  if (!view_.members.count(from)) return;
  const bool from_owner = from == view_.owner;
  switch (m.body_case()) {
    case wire::Peer::kUpdateRequest:
      if (is_owner()) {
        auto& r = *m.mutable_update_request();
        handle_request({from, view_.members[from], r.request(), std::move(*r.mutable_transaction()),
                        std::move(*r.mutable_cause())});
      }
      break;
    case wire::Peer::kUpdateReply: {
      const auto& r = m.update_reply();
      if (r.error() == 0)
        finish_request(r.request(), {}, Sequence{r.sequence()});
      else
        finish_request(r.request(), fail(error_code_from(r.error()), r.message()), {});
      break;
    }
    case wire::Peer::kUpdateOrder:
      if (!from_owner || is_owner()) break;
      for (auto& update : *m.mutable_update_order()->mutable_updates()) receive(std::move(update));
      {
        wire::Peer ack;
        ack.mutable_update_ack()->set_sequence(received_);
        events_.send_peers(NodeSet::of(from), ack);
      }
      if (ready_) apply_through(m.update_order().committed());
      break;
    case wire::Peer::kUpdateAck:
      if (!is_owner()) break;
      if (m.update_ack().sequence() > acked_[from]) {
        acked_[from] = std::min(m.update_ack().sequence(), sent_);
        progress_at_[from] = now;
      }
      advance_commit();
      break;
    case wire::Peer::kCommitted:
      if (from_owner && ready_) apply_through(m.committed().sequence());
      break;
    case wire::Peer::kRecoveryReport:
      if (is_owner()) on_report(from, m.recovery_report());
      break;
    case wire::Peer::kRecoverySnapshot:
      if (!from_owner || is_owner() || ready_) break;
      if (auto ok = tree_.load(m.recovery_snapshot().tree()); !ok) {
        events_.on_replica_broken(
            fmt::format("the snapshot from node {} cannot be used: {}", from.value, ok.error().text()));
        break;
      }
      pending_.clear();
      committed_ = Sequence{m.recovery_snapshot().sequence()};
      committed_epoch_ = m.recovery_snapshot().last_epoch();
      received_ = committed_.value;
      forget_uncommitted();
      events_.on_tree_replaced();
      {
        wire::Peer ack;
        ack.mutable_update_ack()->set_sequence(received_);
        events_.send_peers(NodeSet::of(from), ack);
      }
      break;
    case wire::Peer::kRecoveryDone:
      if (!from_owner || is_owner() || ready_) break;
      if (m.recovery_done().sequence() != received_) {
        events_.on_replica_broken(fmt::format("recovery ended at update {}, this node has {}",
                                              m.recovery_done().sequence(), received_));
        break;
      }
      apply_through(m.recovery_done().sequence());
      archive_.reset();
      ready_ = true;
      paused_ = false;
      events_.on_recovered(now);
      dispatch_all_again();
      break;
    default:
      break;
  }
}

void UpdateManager::on_time(Instant now) {
  now_ = now;
  if (!busy()) busy_at_.reset();
  for (auto it = requests_.begin(); it != requests_.end();) {
    auto current = it++;
    if (now < current->second.deadline) continue;
    finish_request(
        current->first,
        fail(ErrorCode::timeout,
             fmt::format("The cluster did not commit the change within {} s. It may still take effect",
                         limits_.request_timeout.ms() / 1000),
             0, "Before you repeat the change, check: holdfast cluster status"),
        {});
    it = requests_.begin();
  }
  if (!is_owner()) return;
  for (auto it = held_.begin(); it != held_.end();) {
    if (now < it->deadline) {
      ++it;
      continue;
    }
    Held h = std::move(*it);
    it = held_.erase(it);
    reply(h.asked.origin, h.asked.incarnation, h.asked.request,
          fail(ErrorCode::no_quorum,
               "Cannot commit the change: the quorum does not accept updates at present. Nothing was "
               "changed",
               0, "Check the quorum with: holdfast quorum status"),
          {});
  }
  if (paused_ && !recovering_) return;
  NodeSet late;
  for (const auto& [id, incarnation] : view_.members) {
    if (id == self_) continue;
    const bool owes = recovering_ ? now >= recovery_deadline_ &&
                                        (!reports_.count(id) || (merged_ && acked_[id] < recovery_target_))
                                  : acked_[id] < sent_ && now - progress_at_[id] > limits_.ack_timeout;
    if (owes) late.add(id);
  }
  if (!late.empty()) events_.on_members_late(late);
  if (!recovering_) {
    maybe_checkpoint();
    begin_round(committed_.value);
    order_held();
  }
}

Instant UpdateManager::next_deadline() const {
  Instant next = busy_at_.value_or(Instant::infinite());
  for (const auto& [id, r] : requests_) next = std::min(next, r.deadline);
  for (const auto& h : held_) next = std::min(next, h.deadline);
  if (is_owner() && recovering_) next = std::min(next, recovery_deadline_);
  if (is_owner() && !recovering_ && !paused_ && sent_ > committed_.value)
    for (const auto& [id, at] : progress_at_)
      if (acked_.count(id) && acked_.at(id) < sent_)
        next = std::min(next, at + limits_.ack_timeout + Duration::milliseconds(1));
  return next;
}

void UpdateManager::check_invariants() const {
  uint64_t expected = committed_.value;
  for (const auto& u : pending_) HOLDFAST_ASSERT(u.sequence() == ++expected);  // U1
  HOLDFAST_ASSERT(expected == received_);
  HOLDFAST_ASSERT(!is_owner() || !ready_ || paused_ || received_ == sent_ || sent_ > committed_.value ||
                  busy_at_);  // U5
  // Checking the whole tree is slow, so do it once per update.
  if (checked_ == committed_) return;
  checked_ = committed_;
  tree_.check_invariants();
}

}  // namespace holdfast::core
