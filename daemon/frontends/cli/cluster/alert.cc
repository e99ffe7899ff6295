// Implements `holdfast alert`, which manages the recipients of alerts.
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/shell_word.h"
#include "frontends/alerts/alert_store.h"
#include "frontends/alerts/deliver.h"
#include "frontends/cli/common/actions.h"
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

}  // namespace

int alert_add(Context& c, const AlertOptions& o) {
  alerts::Recipient r{o.name, o.way, "", o.argument, alerts::Level::warning};
  auto to = read_word(c, o.to);
  if (!to) return report(c, to.error(), exit_usage);
  r.to = *to;
  const auto level = alerts::level_named(o.level);
  if (!level) return report(c, level.error(), exit_usage);
  r.level = *level;
  if (auto good = alerts::check(r); !good) return report(c, good.error(), exit_usage);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (auto written = alerts::write_recipient(*client, r); !written) return report_service(c, written.error());
  return done(c, fmt::format("Added alert recipient '{}'. Send a test alert: holdfast alert test {}",
                             in_one_line(o.name), shell_word(in_one_line(o.name))));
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
  const auto book = alerts::read_alert_store(*client);
  if (!book) return report_service(c, book.error());
  Json all = Json::array();
  Table table({"NAME", "WAY", "LEVEL", "TO"});
  for (const auto& r : book->recipients) {
    all.push_back({{"name", r.name},
                   {"way", r.way},
                   {"level", alerts::name_of(r.level)},
                   {"to", core::public_address(r.to)}});
    table.row({r.name, r.way, alerts::name_of(r.level), core::public_address(r.to)});
  }
  c.json ? print_json(c.out, all) : table.print(c.out);
  return exit_ok;
}

int alert_test(Context& c, const AlertOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto book = alerts::read_alert_store(*client);
  const auto status = client->overview(service_timeout);
  if (!book || !status) return report_service(c, book ? status.error() : book.error());
  for (const auto& r : book->recipients) {
    if (r.name != o.name) continue;
    const alerts::Alert alert{"test",
                              r.level,
                              "warning",
                              status->cluster_name(),
                              "this is a test",
                              "An administrator ran 'holdfast alert test'. No action is needed.\n",
                              false};
    if (auto told = alerts::deliver(r, alert, {status->cluster_name(), own_name(c, *status)}); !told)
      return report(c, told.error());
    return done(c, fmt::format("Sent an alert to '{}': {}", in_one_line(r.name), alert.subject));
  }
  return report(c, {ErrorCode::not_found, 0, fmt::format("Alert recipient '{}' does not exist", o.name),
                    "List the recipients: holdfast alert list"});
}

}  // namespace holdfast::cli
