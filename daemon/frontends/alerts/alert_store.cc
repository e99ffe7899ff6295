#include "frontends/alerts/alert_store.h"

#include <algorithm>
#include <tuple>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "model/database/tree.h"
#include "model/health/test_results.h"

namespace holdfast::alerts {
namespace {

using Key = core::Tree::Key;
using Texts = std::vector<std::string>;

constexpr Duration store_timeout = Duration::seconds(10);
constexpr const char* root_key = "alerts";
constexpr const char* recipients_key = "alerts/recipients";
constexpr const char* records_key = "alerts/records";
constexpr const char* failures_key = "alerts/failures";  // holdfastd warns of each entry
constexpr const char* reports_key = "alerts/reports";

constexpr std::pair<const char*, std::string SnmpSettings::*> snmp_values[] = {
    {"SnmpUser", &SnmpSettings::user},
    {"SnmpAuthProtocol", &SnmpSettings::auth_protocol},
    {"SnmpAuthPassword", &SnmpSettings::auth_password},
    {"SnmpPrivacyProtocol", &SnmpSettings::privacy_protocol},
    {"SnmpPrivacyPassword", &SnmpSettings::privacy_password},
    {"SnmpEngineId", &SnmpSettings::engine_id},
    {"SnmpOid", &SnmpSettings::oid}};

std::string child_of(std::string_view parent, const std::string& name) {
  return fmt::format("{}/{}", parent, name);
}

Status commit(client::Client& client, const core::Edit& edit, const std::string& cause) {
  return client.transact(edit.done(), cause, store_timeout).transform([](auto&&) {});
}

// Visits each key below `parent` that has the value `required`, with its path relative to `parent`.
template <typename Visitor>
void visit_below(const core::Tree& tree, std::string_view parent, const char* required, Visitor visitor) {
  tree.visit(parent, [&](const std::string& path, const Key& key) {
    if (path.size() > parent.size() && key.find(required)) visitor(path.substr(parent.size() + 1), key);
    return true;
  });
}

Level read_level(const Key& key) {
  return level_named(key.text("Level")).value_or(Level::warning);
}

Recipient read_recipient(const std::string& name, const Key& key) {
  const auto text = [&](const char* value) {
    const core::Value* found = key.find(value);
    return found ? core::display(*found) : std::string();
  };
  Recipient recipient{name,
                      text("Way"),
                      text("To"),
                      text("Argument"),
                      read_level(key),
                      text("Proxy"),
                      key.list("Environment")};
  for (const auto& [value, member] : snmp_values) recipient.snmp.*member = text(value);
  recipient.snmp.inform = key.number("SnmpInform") != 0;
  return recipient;
}

Alert read_alert(const Key& key) {
  return {key.text("Id"),      read_level(key),  key.text("Kind"),        key.text("Object"),
          key.text("Subject"), key.text("Text"), key.number("Over") != 0, key.number("Lasts") != 0,
          key.number("Start"), key.number("End")};
}

void write_alert(const std::string& path, const Alert& alert, uint64_t count, core::Edit* edit) {
  edit->set(path, "Id", alert.id).set(path, "Level", name_of(alert.level)).set(path, "Count", count);
  edit->set(path, "Kind", alert.kind).set(path, "Object", alert.object);
  edit->set(path, "Subject", alert.subject).set(path, "Text", alert.text);
  edit->set(path, "Over", uint64_t{alert.over}).set(path, "Lasts", uint64_t{alert.lasts});
  edit->set(path, "Start", alert.start_ms).set(path, "End", alert.end_ms);
}

AlertRecord read_record(const Key& key) {
  const Texts notified = key.list("Notified"), waiting = key.list("Waiting");
  return {read_alert(key),
          key.text("Resolution"),
          key.number("Count"),
          {notified.begin(), notified.end()},
          {waiting.begin(), waiting.end()}};
}

auto progress_of(const AlertRecord& record) {
  return std::tie(record.alert.id, record.alert.over, record.count, record.notified, record.waiting);
}

void write_records(const AlertState& before, const AlertState& after, core::Edit* edit) {
  for (const auto& [serial, record] : before.records)
    if (!after.records.contains(serial)) edit->remove(child_of(records_key, std::to_string(serial)));
  for (const auto& [serial, record] : after.records) {
    const auto old = before.records.find(serial);
    if (old != before.records.end() && progress_of(old->second) == progress_of(record)) continue;
    const std::string path = child_of(records_key, std::to_string(serial));
    if (old == before.records.end()) edit->require_absent(path);
    write_alert(path, record.alert, record.count, edit);
    edit->set(path, "Resolution", record.resolution);
    edit->set(path, "Notified", Texts(record.notified.begin(), record.notified.end()));
    edit->set(path, "Waiting", Texts(record.waiting.begin(), record.waiting.end()));
  }
}

void write_failures(const AlertState& before, const AlertState& after, core::Edit* edit) {
  if (before.failures == after.failures) return;
  edit->remove(failures_key);
  for (const auto& [name, failure] : after.failures) {
    const std::string path = child_of(failures_key, name);
    edit->set(path, "Time", failure.time_ms)
        .set(path, "Node", failure.node)
        .set(path, "Error", failure.error);
  }
}

}  // namespace

Result<AlertStore> read_alert_store(client::Client& client) {
  HOLDFAST_TRY(const auto proto, client.read_tree(root_key, store_timeout));
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(proto));
  AlertStore store;
  store.writer = tree.text(root_key, "Writer");
  store.released_ids = tree.list(root_key, "Told");
  // Older releases accepted a '/' in the name of a recipient, which makes a nested key.
  visit_below(tree, recipients_key, "Way", [&](const std::string& name, const Key& key) {
    store.recipients.push_back(read_recipient(name, key));
    store.test_results[name] = key.text(core::test_result::name);
  });
  visit_below(tree, failures_key, "Error", [&](const std::string& name, const Key& key) {
    store.state.failures[name] = {key.number("Time"), key.text("Node"), key.text("Error")};
  });
  visit_below(tree, records_key, "Id", [&](const std::string& name, const Key& key) {
    if (const auto serial = to_number<uint64_t>(name)) store.state.records[*serial] = read_record(key);
  });
  visit_below(tree, reports_key, "Object", [&](const std::string& name, const Key& key) {
    const Problem problem{read_alert(key), Problem::Onset::after_delay, key.number("Count"),
                          key.number("Count")};
    store.reports[core::parent_path(name)][problem.alert.key()] = problem;
  });
  return store;
}

Status write_recipient(client::Client& client, const Recipient& r) {
  core::Edit edit;
  // A URL may be as good as a password.
  edit.set(root_key, "Access", Texts{"user:root=rw"});
  const std::string path = child_of(recipients_key, r.name);
  edit.set(path, "Way", r.way).set(path, "To", r.to).set(path, "Level", name_of(r.level));
  const auto set_if = [&](bool present, const char* name, const auto& value) {
    present ? edit.set(path, name, value) : edit.unset(path, name);
  };
  set_if(!r.argument.empty(), "Argument", r.argument);
  set_if(!r.proxy.empty(), "Proxy", r.proxy);
  set_if(!r.environment.empty(), "Environment", r.environment);
  set_if(r.snmp.inform, "SnmpInform", uint64_t{1});
  for (const auto& [name, member] : snmp_values) set_if(!(r.snmp.*member).empty(), name, r.snmp.*member);
  edit.unset(path, core::test_result::name).remove(child_of(failures_key, r.name));
  return commit(client, edit, fmt::format("Added alert recipient '{}'", r.name));
}

Status write_test_result(client::Client& client, const Recipient& recipient, bool has_passed) {
  const std::string path = child_of(recipients_key, recipient.name);
  core::Edit edit;
  edit.require_key(path).set(path, core::test_result::name,
                             has_passed ? core::test_result::passed : core::test_result::failed);
  return commit(client, edit, fmt::format("Tested alert recipient '{}'", recipient.name));
}

Status remove_recipient(client::Client& client, const std::string& name) {
  HOLDFAST_TRY(const AlertStore store, read_alert_store(client));
  if (std::ranges::none_of(store.recipients, [&](const auto& r) { return r.name == name; }))
    return fail(ErrorCode::not_found, fmt::format("Alert recipient '{}' does not exist", in_one_line(name)),
                0, "List the recipients: holdfast alert list");
  core::Edit edit;
  edit.remove(child_of(recipients_key, name)).remove(child_of(failures_key, name));
  return commit(client, edit, fmt::format("Removed alert recipient '{}'", name));
}

Status write_state(client::Client& client, const AlertStore& store, const AlertState& state,
                   const std::string& writer) {
  core::Edit edit;
  write_records(store.state, state, &edit);
  write_failures(store.state, state, &edit);
  if (!store.released_ids.empty()) edit.unset(root_key, "Told");
  if (edit.empty()) return {};
  if (store.writer.empty())
    edit.require_unset(root_key, "Writer");
  else
    edit.require_equal(root_key, "Writer", core::text_value(store.writer));
  edit.set(root_key, "Writer", writer);
  return commit(client, edit, "Updated the state of the alerts");
}

Status write_report(client::Client& client, const std::string& node, const Problems& warnings) {
  core::Edit edit;
  const std::string path = child_of(reports_key, node);
  edit.remove(path);
  size_t number = 0;
  for (const auto& [key, problem] : warnings)
    write_alert(child_of(path, std::to_string(++number)), problem.alert, problem.due, &edit);
  return commit(client, edit, fmt::format("Updated the warnings of node '{}'", node));
}

Status queue_event(client::Client& client, const Alert& event, const std::vector<Recipient>& recipients) {
  Status written;
  for (int attempt = 0; attempt < 5; ++attempt) {
    HOLDFAST_TRY(AlertStore store, read_alert_store(client));
    store.released_ids.clear();  // leaves them for holdfast-alert
    AlertState state = store.state;
    state.add_event(event, recipients, wall_clock_ms());
    written = write_state(client, store, state, event.id);
    if (written || written.error().code != ErrorCode::conflict) break;
  }
  return written;
}

}  // namespace holdfast::alerts
