#include "frontends/alerts/state/alert_state.h"

#include <algorithm>

#include "base/text/utf8.h"

namespace holdfast::alerts {
namespace {

// These limits keep the records small in the database.
constexpr size_t stored_subject_max = 800, stored_text_max = 3000;

void copy_texts(const Alert& from, Alert* to) {
  to->subject = to_utf8(from.subject, stored_subject_max);
  to->text = to_utf8(from.text, stored_text_max);
}

bool concerns(const Recipient& recipient, const Alert& alert) {
  return alert.level >= recipient.level;
}

std::string new_id(const Alert& alert, uint64_t wall_ms) {
  const char* ending = alert.kind == "node" ? "/down" : alert.kind == "group" ? "/failed" : "";
  return fmt::format("{}/{}{}", alert.key(), wall_ms, ending);
}

Message start_message(uint64_t serial, const AlertRecord& record) {
  Message message{serial, record.count, record.alert};
  message.alert.over = false;
  return message;
}

Message end_message(uint64_t serial, const AlertRecord& record) {
  Message message{serial, record.count, record.alert};
  message.alert.subject = record.resolution;
  message.alert.text.clear();
  return message;
}

// Returns the alerts that a released sender has started and not resolved. Its ids are
// "node/NAME/N/{down,up}", "group/NAME/N/{failed,online,moved}" and "warning/N[/over]".
std::map<std::string, Alert> open_released_alerts(const std::vector<std::string>& ids) {
  std::map<std::string, Alert> open;
  for (const std::string& id : ids) {
    const auto parts = split(id, '/');
    if (parts.size() < 2 || id.ends_with("/moved")) continue;
    const Alert alert{id, Level::warning, parts[0], parts[1], "", "", false, true};
    if (parts.size() == 2 || parts.back() == "down" || parts.back() == "failed")
      open[alert.key()] = alert;
    else
      open.erase(alert.key());
  }
  return open;
}

}  // namespace

Alert shortened(Alert alert) {
  copy_texts(alert, &alert);
  return alert;
}

AlertRecord& AlertState::add(AlertRecord record) {
  record.alert = shortened(record.alert);
  const uint64_t serial = records.empty() ? 1 : records.rbegin()->first + 1;
  return records[serial] = std::move(record);
}

void AlertState::add_event(Alert event, const std::vector<Recipient>& recipients, uint64_t wall_ms) {
  event.start_ms = event.end_ms = wall_ms;
  AlertRecord& record = add({std::move(event)});
  for (const auto& recipient : recipients)
    if (concerns(recipient, record.alert)) record.waiting.insert(recipient.name);
}

void AlertState::raise(const Problems& problems, uint64_t wall_ms) {
  std::map<std::string, AlertRecord*> active;
  for (auto& [serial, record] : records)
    if (record.alert.active()) active[record.alert.key()] = &record;
  for (const auto& [key, problem] : problems) {
    const auto known = active.find(key);
    if (known == active.end()) {
      if (problem.due == 0) continue;
      AlertRecord& record = add({problem.alert, "", problem.due});
      record.alert.id = new_id(record.alert, wall_ms);
      record.alert.start_ms = wall_ms;
      continue;
    }
    AlertRecord& record = *known->second;
    // Only the first observer of a lost node knows how its failover went.
    if (problem.onset == Problem::Onset::after_failover || problem.onset == Problem::Onset::never) continue;
    copy_texts(problem.alert, &record.alert);
    if (problem.due > record.count) record.notified.clear();
    record.count = std::max(problem.due, std::min(record.count, problem.count));
  }
}

void AlertState::resolve(AlertRecord& record, std::string resolution,
                         const std::vector<Recipient>& recipients, uint64_t wall_ms) {
  record.alert.over = true;
  record.alert.end_ms = wall_ms;
  record.resolution = std::move(resolution);
  for (const auto& recipient : recipients)
    if (concerns(recipient, record.alert) || record.notified.contains(recipient.name))
      record.waiting.insert(recipient.name);
}

void AlertState::import_released(const std::vector<std::string>& ids, const Problems& problems,
                                 const std::vector<Recipient>& recipients, uint64_t wall_ms) {
  auto open = open_released_alerts(ids);
  std::set<std::string> active;
  for (const auto& [serial, record] : records) {
    if (record.alert.active()) active.insert(record.alert.key());
    // The ids come again until the state can be saved.
    const auto known = open.find(record.alert.key());
    if (known != open.end() && known->second.id == record.alert.id) open.erase(known);
  }
  std::vector<Recipient> managers;
  for (const auto& recipient : recipients)
    if (recipient.way == "alertmanager") managers.push_back(recipient);
  for (const auto& [key, alert] : open) {
    if (const auto problem = problems.find(key); problem != problems.end() && !active.contains(key)) {
      AlertRecord& record = add({problem->second.alert});
      record.alert.id = alert.id;
      record.alert.start_ms = wall_ms;
      for (const auto& recipient : recipients)
        if (recipient.way != "alertmanager" && concerns(recipient, record.alert))
          record.notified.insert(recipient.name);
    }
    if (managers.empty()) continue;
    // The level is a label, and the id of a node alert does not show it.
    for (const Level level : {Level::warning, Level::error}) {
      if (alert.kind == (level == Level::error ? "warning" : "group")) continue;
      AlertRecord& record = add({alert});
      record.alert.level = level;
      record.alert.start_ms = wall_ms;
      resolve(record, "this alert of an earlier release has ended", managers, wall_ms);
    }
  }
}

size_t AlertState::prune(const std::vector<Recipient>& recipients, uint64_t wall_ms) {
  std::set<std::string> names;
  for (const auto& recipient : recipients) names.insert(recipient.name);
  const auto removed = [&](const std::string& name) { return !names.contains(name); };
  std::erase_if(failures, [&](const auto& entry) { return removed(entry.first); });
  if (recipients.empty()) records.clear();
  size_t finished = 0, undelivered = 0;
  for (auto& [serial, record] : records) {
    std::erase_if(record.notified, removed);
    std::erase_if(record.waiting, removed);
    finished += record.alert.active() ? 0 : 1;
  }
  const auto drop = [&](const auto& condition) {
    std::erase_if(records, [&](const auto& entry) {
      if (entry.second.alert.active() || !condition(entry.second)) return false;
      --finished;
      undelivered += entry.second.waiting.empty() ? 0 : 1;
      return true;
    });
  };
  drop([&](const AlertRecord& record) {
    const bool expired = record.alert.end_ms + static_cast<uint64_t>(retention.ms()) < wall_ms;
    return record.waiting.empty() && (expired || finished > finished_max);
  });
  drop([&](const AlertRecord&) { return finished > finished_max; });
  return undelivered;
}

std::vector<Message> AlertState::pending(const Recipient& recipient) const {
  std::vector<Message> messages;
  for (const auto& [serial, record] : records) {
    if (record.alert.active() ? !concerns(recipient, record.alert) : !record.waiting.contains(recipient.name))
      continue;
    // For Alertmanager, a resolution includes the start.
    const bool implied = record.alert.over && recipient.way == "alertmanager";
    if (!implied && !record.notified.contains(recipient.name))
      messages.push_back(start_message(serial, record));
    if (record.alert.over) messages.push_back(end_message(serial, record));
  }
  return messages;
}

std::vector<Message> AlertState::snapshot(const Recipient& recipient) const {
  std::vector<Message> messages;
  for (const auto& [serial, record] : records) {
    const bool waits = record.waiting.contains(recipient.name);
    if (waits || (record.alert.lasts &&
                  (concerns(recipient, record.alert) || record.notified.contains(recipient.name))))
      messages.push_back(record.alert.over ? end_message(serial, record) : start_message(serial, record));
  }
  return messages;
}

void AlertState::mark_accepted(const std::string& recipient, const Message& message) {
  const auto found = records.find(message.serial);
  if (found == records.end() || found->second.alert.id != message.alert.id) return;
  AlertRecord& record = found->second;
  if (!message.alert.active())
    record.waiting.erase(recipient);
  else if (message.count >= record.count)
    record.notified.insert(recipient);
}

}  // namespace holdfast::alerts
