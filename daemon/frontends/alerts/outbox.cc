#include "frontends/alerts/outbox.h"

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "base/text/utf8.h"
#include "frontends/alerts/deliver.h"

namespace holdfast::alerts {
namespace {

// A round is short, so that its progress is stored and a dead receiver costs little.
constexpr size_t round_messages_max = 50, round_refusals_max = 3;
// The text of an error often has a duration in it, and each stored text is an update of the database.
constexpr uint64_t error_refresh_ms = 300'000;

template <typename T>
bool is_ready(const std::future<T>& future, Duration timeout = {}) {
  return future.valid() && future.wait_for(std::chrono::nanoseconds(timeout.ns)) == std::future_status::ready;
}

}  // namespace

Outbox::Round Outbox::run_round(const Recipient& recipient, const std::vector<Message>& messages,
                                const Origin& origin) const {
  const KeepWaiting keep_waiting = [this] { return !cancelled_; };
  Round round;
  if (takes_together(recipient, messages.size())) {
    std::vector<Alert> alerts;
    for (const Message& message : messages) alerts.push_back(message.alert);
    round.result = deliver_together(recipient, std::move(alerts), origin, keep_waiting);
    if (round.result) round.accepted = messages;
    return round;
  }
  for (const Message& message : messages) {
    if (cancelled_ || round.accepted.size() == round_messages_max ||
        round.refused.size() == round_refusals_max)
      break;
    if (is_in(message.alert.key(), round.refused)) continue;  // the messages of a problem stay in order
    if (Status sent = deliver(recipient, message.alert, origin, keep_waiting)) {
      round.accepted.push_back(message);
    } else {
      round.refused.push_back(message.alert.key());
      round.result = std::move(sent);
    }
  }
  return round;
}

std::vector<Message> Outbox::next_messages(Queue& queue, const AlertState& state, Instant now) {
  std::vector<Message> messages = state.pending(queue.recipient);
  Instant due = queue.retry_at;
  if (queue.recipient.way == "alertmanager") {
    if (messages.empty()) due = std::max(due, queue.repeat_at);
    messages = state.snapshot(queue.recipient);
  }
  if (!messages.empty() && now < due) {
    next_attempt_ = std::min(next_attempt_, due);
    return {};
  }
  const auto refusals = [&](const Message& message) {
    const auto found = queue.refusals.find(message.alert.key());
    return found == queue.refusals.end() ? 0 : found->second;
  };
  std::stable_sort(messages.begin(), messages.end(),
                   [&](const Message& a, const Message& b) { return refusals(a) < refusals(b); });
  return messages;
}

void Outbox::dispatch(const AlertState& state, const std::vector<Recipient>& recipients, const Origin& origin,
                      Instant now) {
  next_attempt_ = Instant::infinite();
  for (const Recipient& recipient : recipients) {
    Queue& queue = queues_[recipient.name];
    if (queue.round.valid()) continue;
    if (queue.recipient != recipient) {
      queue = Queue();
      queue.recipient = recipient;
    }
    auto messages = next_messages(queue, state, now);
    if (!messages.empty())
      queue.round =
          std::async(std::launch::async, &Outbox::run_round, this, recipient, std::move(messages), origin);
  }
}

bool Outbox::has_results(Duration timeout) const {
  return std::ranges::any_of(queues_,
                             [&](const auto& entry) { return is_ready(entry.second.round, timeout); });
}

void Outbox::collect(AlertState* state, const std::vector<Recipient>& recipients, const std::string& node,
                     Instant now, uint64_t wall_ms) {
  for (auto& [name, queue] : queues_) {
    if (!is_ready(queue.round)) continue;
    const Round round = queue.round.get();
    if (!is_in(queue.recipient, recipients)) continue;  // removed or changed meanwhile
    for (const Message& message : round.accepted) state->mark_accepted(name, message);
    if (round.result) {
      state->failures.erase(name);
      queue.refusals.clear();
      queue.backoff.start_over();
      queue.repeat_at = now + repeat_;
      continue;
    }
    for (const std::string& key : round.refused) ++queue.refusals[key];
    queue.retry_at = now + queue.backoff.next();
    queue.repeat_at = {};
    const std::string error = round.result.error().text();
    fprintf(stderr, "<4>Cannot notify '%s': %s\n", in_one_line(name).c_str(), error.c_str());
    DeliveryFailure& failure = state->failures[name];
    if (failure.node != node || failure.time_ms + error_refresh_ms < wall_ms)
      failure = {wall_ms, node, error};
  }
  // A recipient without messages would never get the attempt that clears its failure.
  for (const Recipient& recipient : recipients) {
    if (!state->failures.contains(recipient.name)) continue;
    const bool repeats = recipient.way == "alertmanager";
    if ((repeats ? state->snapshot(recipient) : state->pending(recipient)).empty())
      state->failures.erase(recipient.name);
  }
  std::erase_if(queues_, [&](const auto& entry) {
    return !entry.second.round.valid() && !is_in(entry.second.recipient, recipients);
  });
}

void Outbox::discard() {
  next_attempt_ = Instant::infinite();
  std::erase_if(
      queues_, [](const auto& entry) { return !entry.second.round.valid() || is_ready(entry.second.round); });
}

}  // namespace holdfast::alerts
