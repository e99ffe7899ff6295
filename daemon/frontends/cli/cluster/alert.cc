// Implements `holdfast alert`, which manages the recipients of alerts.
#include "frontends/cli/cluster/alert.h"

#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/io/user_file.h"
#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "frontends/alerts/alert_store.h"
#include "frontends/alerts/channels/channels.h"
#include "frontends/alerts/deliver.h"
#include "model/health/test_results.h"
#include "model/properties/secrets.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

int done(Context& c, const std::string& text) {
  if (c.json)
    print_json(c.out, Json{{"done", true}});
  else
    c.out << text << "\n";
  return exit_ok;
}

Result<std::string> read_secret(Context& c, const std::string& file) {
  HOLDFAST_TRY(const std::string text, read_input(c, file, small_file_bytes_max));
  std::string line = text.substr(0, text.find_first_of("\r\n"));
  if (!line.empty()) return line;
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot read a value from '{}': the first line is empty", in_one_line(file)));
}

Result<alerts::Recipient> read_recipient(Context& c, const AlertAddOptions& o) {
  alerts::Recipient r = o.recipient;
  HOLDFAST_TRY(r.level, alerts::level_named(o.level));
  HOLDFAST_TRY(r.to, read_word(c, r.to));
  HOLDFAST_TRY(r.proxy, read_word(c, r.proxy));
  if (r.way == "snmp") {
    HOLDFAST_TRY(r.argument, read_word(c, r.argument));
  }
  if (!o.auth_file.empty()) {
    HOLDFAST_TRY(r.snmp.auth_password, read_secret(c, o.auth_file));
  }
  if (!o.privacy_file.empty()) {
    HOLDFAST_TRY(r.snmp.privacy_password, read_secret(c, o.privacy_file));
  }
  for (const std::string& entry : o.environment_files) {
    const size_t equals = entry.find('=');
    if (equals == std::string::npos)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot read '{}': --env-from-file needs NAME=FILE", in_one_line(entry)));
    HOLDFAST_TRY(const std::string value, read_secret(c, entry.substr(equals + 1)));
    r.environment.push_back(entry.substr(0, equals + 1) + value);
  }
  RETURN_IF_ERROR(alerts::check(r));
  return r;
}

bool is_installed(const std::string& program) {
  const char* path = getenv("PATH");
  const auto directories =
      program.starts_with('/') ? std::vector<std::string>{""} : split(path ? path : "", ':');
  return std::ranges::any_of(directories, [&](const std::string& directory) {
    const std::string file = directory + "/" + program;
    std::error_code error;
    return std::filesystem::is_regular_file(file, error) && access(file.c_str(), X_OK) == 0;
  });
}

}  // namespace

int alert_add(Context& c, const AlertAddOptions& o) {
  auto r = read_recipient(c, o);
  if (!r) return report(c, r.error(), exit_usage);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(c, status.error());
  if (auto supported = alerts::check_functional_level(*r, status->functional_level()); !supported)
    return report(c, supported.error());
  alerts::SnmpSettings& snmp = r->snmp;
  if (!snmp.user.empty() && !snmp.inform && snmp.engine_id.empty())
    snmp.engine_id = alerts::default_engine_id(status->cluster_id());
  if (auto written = alerts::write_recipient(*client, *r); !written)
    return report_service(c, written.error());
  if (const std::string program = alerts::required_program(*r); !c.json && !is_installed(program))
    c.err << fmt::format("Warning: this node cannot run {}. Install it on every node{}\n", program,
                         r->way == "program" ? "" : ": " + install_command(base_name(program)));
  if (!c.json && !snmp.engine_id.empty())
    c.out << fmt::format("Create the SNMP user on the receiver with the engine id {}\n", snmp.engine_id);
  return done(c, fmt::format("Added alert recipient '{}'. Send a test alert: holdfast alert test {}", r->name,
                             shell_word(r->name)));
}

int alert_remove(Context& c, const AlertOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (auto removed = alerts::remove_recipient(*client, o.name); !removed)
    return report(c, removed.error(), client->descriptor() >= 0 ? exit_failed : exit_unreachable);
  return done(c, fmt::format("Removed alert recipient '{}'", in_one_line(o.name)));
}

int alert_list(Context& c, const NoOptions&) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto store = alerts::read_alert_store(*client);
  if (!store) return report_service(c, store.error());
  Json all = Json::array();
  Table table({"NAME", "WAY", "LEVEL", "TO", "PENDING", "DELIVERY"});
  for (const auto& r : store->recipients) {
    const size_t pending = store->state.pending(r).size();
    const auto found = store->state.failures.find(r.name);
    const auto failure = found == store->state.failures.end() ? alerts::DeliveryFailure() : found->second;
    const std::string& test = store->test_results.at(r.name);
    all.push_back({{"name", r.name},
                   {"way", r.way},
                   {"level", alerts::name_of(r.level)},
                   {"to", core::public_address(r.to)},
                   {"proxy", core::public_address(r.proxy)},
                   {"snmp_engine_id", r.snmp.engine_id},
                   {"pending", pending},
                   {"test", test},
                   {"error", failure.error},
                   {"error_node", failure.node},
                   {"error_time_ms", failure.time_ms}});
    const std::string delivery = !failure.error.empty()
                                     ? fmt::format("failed on {}: {}", failure.node, failure.error)
                                 : pending > 0                       ? "waiting"
                                 : test.empty()                      ? "not tested"
                                 : test == core::test_result::passed ? "ok"
                                                                     : "test failed";
    table.row({in_one_line(r.name), in_one_line(r.way), alerts::name_of(r.level),
               in_one_line(core::public_address(r.to)), std::to_string(pending), in_one_line(delivery)});
  }
  c.json ? print_json(c.out, all) : table.print(c.out);
  return exit_ok;
}

int alert_test(Context& c, const AlertOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto store = alerts::read_alert_store(*client);
  const auto status = client->overview(service_timeout);
  if (!store || !status) return report_service(c, store ? status.error() : store.error());
  for (const auto& r : store->recipients) {
    if (r.name != o.name) continue;
    const alerts::Alert alert{"test",
                              r.level,
                              "warning",
                              status->cluster_name(),
                              "this is a test",
                              "An administrator ran 'holdfast alert test'. No action is needed.\n",
                              false};
    const auto told = alerts::deliver(r, alert, {status->cluster_name(), own_name(c, *status)});
    if (const auto stored = alerts::write_test_result(*client, r, told.has_value()); !stored)
      print_warning(c, "Cannot record the result of the test: " + stored.error().text());
    if (!told)
      return report(c, fail(fmt::format("Cannot notify '{}'", in_one_line(r.name)), told.error()).error());
    return done(c, fmt::format("Sent an alert to '{}': {}", in_one_line(r.name), alert.subject));
  }
  return report(
      c, {ErrorCode::not_found, 0, fmt::format("Alert recipient '{}' does not exist", in_one_line(o.name)),
          "List the recipients: holdfast alert list"});
}

}  // namespace holdfast::cli
