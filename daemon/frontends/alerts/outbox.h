// Delivers the pending messages, and retries them. Each recipient has its own thread, so a receiver that
// hangs delays no other. Not thread-safe.
#pragma once

#include <atomic>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "base/time/backoff.h"
#include "frontends/alerts/state/alert_state.h"

namespace holdfast::alerts {

class Outbox {
 public:
  // `repeat` is the interval at which an Alertmanager gets all alerts again.
  explicit Outbox(Duration repeat) : repeat_(repeat) {}
  // Cancels the running deliveries.
  ~Outbox() { cancelled_ = true; }

  // Starts a delivery for each idle recipient that has messages and is not waiting for a retry.
  void dispatch(const AlertState& state, const std::vector<Recipient>& recipients, const Origin& origin,
                Instant now);
  // Returns true if a delivery has finished, or finishes within the timeout.
  bool has_results(Duration timeout = {}) const;
  // Records the results of the finished deliveries in `state`.
  void collect(AlertState* state, const std::vector<Recipient>& recipients, const std::string& node,
               Instant now, uint64_t wall_ms);
  // Drops the results of the finished deliveries, because another node is the sender now.
  void discard();
  // The time of the next retry or repetition that dispatch() has postponed.
  Instant next_attempt() const { return next_attempt_; }

 private:
  struct Round {
    std::vector<Message> accepted;
    std::vector<std::string> refused;  // keys of alerts
    Status result;
  };
  struct Queue {
    Recipient recipient;
    std::future<Round> round;
    Backoff backoff{Duration::seconds(1), Duration::seconds(30)};
    Instant retry_at, repeat_at;
    // By key. A message that is always refused moves behind the others.
    std::map<std::string, uint64_t> refusals;
  };
  Round run_round(const Recipient& recipient, const std::vector<Message>& messages,
                  const Origin& origin) const;
  std::vector<Message> next_messages(Queue& queue, const AlertState& state, Instant now);

  const Duration repeat_;
  std::atomic<bool> cancelled_ = false;
  Instant next_attempt_ = Instant::infinite();
  std::map<std::string, Queue> queues_;  // last, because its destructor waits for the threads
};

}  // namespace holdfast::alerts
