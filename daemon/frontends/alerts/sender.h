// The work of holdfast-alert on one node. Every node reports its warnings. The quorum owner also makes the
// stored alerts equal to the current problems, and delivers the differences.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "frontends/alerts/alert_store.h"
#include "frontends/alerts/outbox.h"
#include "frontends/alerts/state/observer.h"
#include "holdfast/client.h"

namespace holdfast::alerts {

class Sender {
 public:
  struct Options {
    Duration warning_delay, repeat;
  };
  explicit Sender(Options options);

  // Reads the status and acts on it. After an error, call it again with a new connection.
  Status poll(client::Client& client);
  // Prepares an alert if the event is a recent restart of the whole cluster.
  void on_event(const api::Event& event);
  // The latest time for the next poll(). Changes in the cluster and finished deliveries need an earlier one.
  Instant next_poll() const { return next_poll_; }
  bool has_results() const { return sending_ && outbox_.has_results(); }
  bool measures_failover() const { return observer_.measures_failover(); }
  // Stores the results of the last deliveries before an exit, so that they are not repeated.
  Status finish(client::Client& client);

 private:
  struct Snapshot {
    api::Status status;
    AlertStore store;
    Instant now;
    uint64_t wall_ms = 0;
  };
  void adopt_state(const AlertStore& store);
  void forget_events(const AlertState& state, Instant now);
  void update_alerts(const Snapshot& snapshot, Problems problems);
  Status save(client::Client& client, const Snapshot& snapshot);
  Status send(client::Client& client, const Snapshot& snapshot, const Problems& problems);
  Status update_own_report(client::Client& client, const Snapshot& snapshot, const Problems& problems);
  Status withdraw_reports(client::Client& client, const Snapshot& snapshot, const Problems& problems);

  const std::string writer_;
  Observer observer_;
  Outbox outbox_;
  bool sending_ = false;
  // The database cannot be changed while the quorum LUN is unreachable, which is when alerts matter most. So
  // `state_` may be ahead of the database.
  AlertState state_;
  bool unsaved_ = false;
  std::string base_writer_;                        // of the stored state from which `state_` descends
  std::vector<std::pair<Instant, Alert>> events_;  // kept on every node until the database has them
  std::optional<api::Event> restart_;              // until a member has a status
  std::map<std::string, Instant> absent_since_;    // by id: active alerts whose problem is gone
  std::set<std::string> own_warnings_;             // keys, as of the last withdraw_reports()
  Instant next_poll_, reported_at_;
};

}  // namespace holdfast::alerts
