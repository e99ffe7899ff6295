#include "frontends/alerts/sender.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/time/clock.h"
#include "frontends/alerts/state/reports.h"
#include "holdfast/named.h"
#include "model/codes/codes.h"

namespace holdfast::alerts {
namespace {

constexpr Duration status_timeout = Duration::seconds(10);
// Some warnings start and end without an event.
constexpr Duration poll_interval = Duration::seconds(10), quick_poll_interval = Duration::milliseconds(500);
// A problem is resolved when it has been absent for this time. A restart passes through healthy states.
constexpr Duration settle_time = Duration::seconds(2);
// Shorter than AlertState::retention, so that an event is not added again after its record is gone.
constexpr Duration event_lifetime = Duration::seconds(240);
constexpr Duration report_refresh = Duration::seconds(300);

bool changes_wait(const api::Status& status) {
  return status.quorum().state() == "degraded" ||
         std::ranges::any_of(status.warning_details(), [](const auto& warning) {
           return warning.code() == core::warning::quorum_degraded;
         });
}

Alert restart_alert(const api::Event& event, const api::Status& status) {
  std::string epoch = event.object();
  std::ranges::replace(epoch, ' ', '-');
  return {
      fmt::format("cluster/{}/restarted", epoch),
      Level::error,
      "warning",
      "cluster-restarted",
      fmt::format("cluster {} has restarted on {}: {}", status.cluster_name(), event.node(), event.cause()),
      "Check the services with: holdfast status\n"};
}

const Problems& report_in(const AlertStore& store, const std::string& node) {
  static const Problems none;
  const auto found = store.reports.find(node);
  return found == store.reports.end() ? none : found->second;
}

std::set<std::string> ids_in(const AlertState& state) {
  std::set<std::string> ids;
  for (const auto& [serial, record] : state.records) ids.insert(record.alert.id);
  return ids;
}

// Adds the alerts of `own` that were sent while the database could not store them.
AlertState with_provisional(AlertState stored, const AlertState& own) {
  const auto known = ids_in(stored);
  for (const auto& [serial, record] : own.records)
    if (record.alert.provisional && !known.contains(record.alert.id)) stored.add(record);
  return stored;
}

}  // namespace

Sender::Sender(Options options)
    : writer_(fmt::format("{}/{}/{}", getpid(), wall_clock_ms(), uptime_now().ns)),
      observer_(options.warning_delay),
      outbox_(options.repeat) {}

void Sender::on_event(const api::Event& event) {
  if (event.kind() == "CLUSTER_STATE" && event.new_value() == "restarted" &&
      wall_clock_ms() < event.wall_time_ms() + static_cast<uint64_t>(event_lifetime.ms()))
    restart_ = event;
}

Status Sender::poll(client::Client& client) {
  Snapshot snapshot;
  HOLDFAST_TRY(snapshot.status, client.overview(status_timeout));
  const api::Status& status = snapshot.status;
  snapshot.now = uptime_now();
  snapshot.wall_ms = wall_clock_ms();
  sending_ = status.phase() == "member" && status.quorum().owner() == status.node_id();
  if (!sending_) absent_since_.clear();
  if (status.phase() != "member") {
    next_poll_ = snapshot.now + (status.phase() == "regroup" ? quick_poll_interval : poll_interval);
    return {};
  }
  const auto [problems, events] = observer_.observe(status, snapshot.now);
  for (const Alert& event : events) events_.emplace_back(snapshot.now, event);
  if (const auto restart = std::exchange(restart_, std::nullopt))
    events_.emplace_back(snapshot.now, restart_alert(*restart, status));
  next_poll_ = std::min(snapshot.now + (measures_failover() ? quick_poll_interval : poll_interval),
                        observer_.next_due());
  HOLDFAST_TRY(snapshot.store, read_alert_store(client));
  if (sending_) {
    RETURN_IF_ERROR(send(client, snapshot, problems));
    if (changes_wait(status)) return {};
    RETURN_IF_ERROR(withdraw_reports(client, snapshot, problems));
  } else {
    own_warnings_.clear();
    if (unsaved_)
      outbox_.collect(&state_, snapshot.store.recipients, status.node_name(), snapshot.now, snapshot.wall_ms);
    outbox_.discard();
    forget_events(snapshot.store.state, snapshot.now);
    if (changes_wait(status)) return {};
    if (unsaved_) {
      // The new quorum owner can resolve only the alerts that are in the database.
      snapshot.store.released_ids.clear();  // only update_alerts() imports them
      RETURN_IF_ERROR(
          write_state(client, snapshot.store, with_provisional(snapshot.store.state, state_), writer_));
      unsaved_ = false;
    }
  }
  return update_own_report(client, snapshot, problems);
}

void Sender::adopt_state(const AlertStore& store) {
  if (unsaved_ && (store.writer == writer_ || store.writer == base_writer_)) return;
  state_ = unsaved_ ? with_provisional(store.state, state_) : store.state;
  base_writer_ = store.writer;
}

void Sender::forget_events(const AlertState& state, Instant now) {
  const auto known = ids_in(state);
  std::erase_if(events_, [&](const auto& event) {
    return known.contains(event.second.id) || now - event.first > event_lifetime;
  });
}

void Sender::update_alerts(const Snapshot& snapshot, Problems problems) {
  const auto& recipients = snapshot.store.recipients;
  add_reports(snapshot.status, snapshot.store.reports, &problems);
  forget_events(state_, snapshot.now);
  for (const auto& [time, event] : events_) state_.add_event(event, recipients, snapshot.wall_ms);
  if (recipients.empty()) events_.clear();
  state_.import_released(snapshot.store.released_ids, problems, recipients, snapshot.wall_ms);
  state_.raise(problems, snapshot.wall_ms);
  std::map<std::string, Instant> absent;
  for (auto& [serial, record] : state_.records) {
    if (!record.alert.active() || problems.contains(record.alert.key())) continue;
    const Instant since = absent_since_.emplace(record.alert.id, snapshot.now).first->second;
    if (snapshot.now - since >= settle_time) {
      AlertState::resolve(record, resolution_of(record.alert, snapshot.status), recipients, snapshot.wall_ms);
    } else {
      absent[record.alert.id] = since;
      next_poll_ = std::min(next_poll_, since + settle_time);
    }
  }
  absent_since_ = std::move(absent);
  if (const size_t dropped = state_.prune(recipients, snapshot.wall_ms); dropped > 0)
    fprintf(stderr, "<3>Dropped %zu undelivered alerts, because more than %zu are waiting\n", dropped,
            AlertState::finished_max);
}

Status Sender::save(client::Client& client, const Snapshot& snapshot) {
  unsaved_ = true;
  if (changes_wait(snapshot.status)) return {};
  RETURN_IF_ERROR(write_state(client, snapshot.store, state_, writer_));
  unsaved_ = false;
  return {};
}

Status Sender::send(client::Client& client, const Snapshot& snapshot, const Problems& problems) {
  const api::Status& status = snapshot.status;
  const auto& recipients = snapshot.store.recipients;
  adopt_state(snapshot.store);
  outbox_.collect(&state_, recipients, status.node_name(), snapshot.now, snapshot.wall_ms);
  update_alerts(snapshot, problems);
  // Saving comes first, so that the next sender can resolve each alert that has been sent.
  Status saved = save(client, snapshot);
  if (!saved && saved.error().code == ErrorCode::conflict) return saved;
  const auto stored = ids_in(snapshot.store.state);
  for (auto& [serial, record] : state_.records)
    record.alert.provisional = unsaved_ && !stored.contains(record.alert.id);
  outbox_.dispatch(state_, recipients, {status.cluster_name(), status.node_name()}, uptime_now());
  next_poll_ = std::min(next_poll_, outbox_.next_attempt());
  return saved;
}

Status Sender::update_own_report(client::Client& client, const Snapshot& snapshot, const Problems& problems) {
  const api::Status& status = snapshot.status;
  const bool needed = !snapshot.store.recipients.empty() && status.nodes_size() > 1;
  const Problems report = needed ? report_of(status, problems, snapshot.store.state) : Problems();
  const bool refresh = snapshot.now - reported_at_ > report_refresh;
  const auto same = [&](const auto& a, const auto& b) {
    return a.first == b.first && a.second.due == b.second.due &&
           (!refresh || a.second.alert.subject == b.second.alert.subject);
  };
  if (std::ranges::equal(report, report_in(snapshot.store, status.node_name()), same)) return {};
  reported_at_ = snapshot.now;
  return write_report(client, status.node_name(), report);
}

// A report must not keep an alert active after its author has stopped. A node that still has a withdrawn
// warning reports it again at once.
Status Sender::withdraw_reports(client::Client& client, const Snapshot& snapshot, const Problems& problems) {
  for (const auto& [name, report] : snapshot.store.reports) {
    if (name == snapshot.status.node_name()) continue;
    const auto* node = client::find_named(snapshot.status.nodes(), name);
    Problems kept = node && is_member(*node) ? report : Problems();
    std::erase_if(kept, [&](const auto& entry) {
      return own_warnings_.contains(entry.first) && !problems.contains(entry.first);
    });
    if (kept.size() != report.size()) RETURN_IF_ERROR(write_report(client, name, kept));
  }
  own_warnings_.clear();
  for (const auto& [key, problem] : problems) own_warnings_.insert(key);
  return {};
}

Status Sender::finish(client::Client& client) {
  if (!sending_ || !outbox_.has_results(Duration::seconds(1))) return {};
  Snapshot snapshot;
  HOLDFAST_TRY(snapshot.status, client.overview(status_timeout));
  HOLDFAST_TRY(snapshot.store, read_alert_store(client));
  snapshot.store.released_ids.clear();  // only update_alerts() imports them
  adopt_state(snapshot.store);
  outbox_.collect(&state_, snapshot.store.recipients, snapshot.status.node_name(), uptime_now(),
                  wall_clock_ms());
  return save(client, snapshot);
}

}  // namespace holdfast::alerts
