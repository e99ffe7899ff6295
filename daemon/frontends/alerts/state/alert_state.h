// The alerts of the cluster, and the messages that each recipient has yet to accept. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "frontends/alerts/state/problems.h"
#include "frontends/alerts/state/recipient.h"

namespace holdfast::alerts {

// Returns the alert with its subject and text cut to the lengths that the database keeps.
Alert shortened(Alert alert);

struct AlertRecord {
  Alert alert;
  std::string resolution = {};          // the subject of the message that resolves the alert
  uint64_t count = 1;                   // see Problem
  std::set<std::string> notified = {};  // the recipients that have accepted the start of the problem
  std::set<std::string> waiting = {};   // the recipients that still need the resolution, or the event
};

struct DeliveryFailure {
  uint64_t time_ms = 0;
  std::string node, error;
  bool operator==(const DeliveryFailure&) const = default;
};

struct Message {
  uint64_t serial = 0, count = 0;  // of the record
  Alert alert;
};

struct AlertState {
  // A finished record stays this long. Alertmanager gets the resolution again during this time, because it
  // ignores an end time that is ahead of its own clock.
  static constexpr Duration retention = Duration::seconds(300);
  // The oldest finished records beyond this number are dropped, even if they are undelivered.
  static constexpr size_t finished_max = 1000;

  std::map<uint64_t, AlertRecord> records;          // by serial number, so the oldest is first
  std::map<std::string, DeliveryFailure> failures;  // by recipient

  AlertRecord& add(AlertRecord record);
  void add_event(Alert event, const std::vector<Recipient>& recipients, uint64_t wall_ms);
  // Starts an alert for each due problem that has none, and updates the texts of the others.
  void raise(const Problems& problems, uint64_t wall_ms);
  static void resolve(AlertRecord& record, std::string resolution, const std::vector<Recipient>& recipients,
                      uint64_t wall_ms);
  // Takes over from a sender of release 0.1 or 0.2, which stored only the ids of its messages. Call it before
  // raise(). Current problems are not reported again, and Alertmanager loses the alerts of that sender.
  void import_released(const std::vector<std::string>& ids, const Problems& problems,
                       const std::vector<Recipient>& recipients, uint64_t wall_ms);
  // Forgets removed recipients and finished records. Returns the number of undelivered records among these.
  size_t prune(const std::vector<Recipient>& recipients, uint64_t wall_ms);

  // Returns the messages that the recipient has not accepted, in the order of their records.
  std::vector<Message> pending(const Recipient& recipient) const;
  // Returns the whole state, as an Alertmanager needs it: active alerts, recent resolutions and new events.
  std::vector<Message> snapshot(const Recipient& recipient) const;
  void mark_accepted(const std::string& recipient, const Message& message);
};

}  // namespace holdfast::alerts
