// `holdfast cluster export`, `apply`, `confirm`, `log` and `rollback`: the configuration as a whole, and its
// history.
#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>

#include "cli/actions.h"
#include "cli/apply.h"
#include "cli/configuration_file.h"
#include "cli/output.h"
#include "cli/read.h"
#include "cli/service.h"
#include "cli/slips.h"
#include "core/configuration/past.h"
#include "core/properties/secrets.h"

namespace holdfast::cli {
namespace {

Json steps_json(const api::Apply& apply) {
  Json out = Json::array();
  for (const auto& command : apply.commands()) out.push_back(core::describe(command));
  return out;
}

std::string node_of(const api::Status& status, const tree::PastUpdate& update) {
  return update.origin() == 0 ? "" : node_name(status, update.origin());
}

}  // namespace

int lead_to(Context& c, client::Client& client, const core::Configuration& wanted, const ApplyOptions& o,
            const std::string& done) {
  Json result;
  const int exit_code = lead_to(c, client, wanted, o, done, &result);
  if (c.json && exit_code == exit_ok) print_json(c.out, result);
  return exit_code;
}

int lead_to(Context& c, client::Client& client, const core::Configuration& asked, const ApplyOptions& o,
            const std::string& done, Json* result) {
  auto tree = read_database(client);
  if (!tree) return report_service(c, tree.error());
  const auto present = core::configuration_of(*tree);
  auto wanted = asked;
  core::keep_given_disks(*tree, &wanted);
  api::Apply apply;
  apply.set_stored(o.stored);
  for (auto& command : core::difference(present, wanted)) *apply.add_commands() = std::move(command);
  if (o.force)
    for (auto& command : *apply.mutable_commands())
      if (command.verb() == api::Command::RESOURCE_DELETE || command.verb() == api::Command::GROUP_DELETE)
        command.set_force(true);
  if (apply.commands().empty()) {
    *result = {{"done", true}, {"changes", Json::array()}, {"sequence", 0}};
    if (!c.json) c.out << "nothing to change: the cluster is configured so already\n";
    return exit_ok;
  }
  if (o.confirm_s != 0) {
    apply.set_confirm_s(o.confirm_s);
    for (auto& command : core::difference(wanted, present)) *apply.add_undo() = std::move(command);
  }
  if (!c.json)
    for (api::Command command : apply.commands()) {
      core::hide_secrets(&command);
      c.out << "  " << core::describe(command) << "\n";
    }
  apply.set_only_judge(true);
  const auto judged = client.apply(apply, service_timeout);
  if (!judged) return report(c, judged.error());
  if (!judged->message().empty() && (o.dry_run || c.json || !c.yes))
    c.err << "holdfast: " << one_line(judged->message()) << "\n";
  if (o.dry_run) {
    *result = {{"done", false}, {"changes", steps_json(apply)}, {"sequence", 0}};
    if (!c.json) c.out << "nothing was changed: the cluster would take it\n";
    return exit_ok;
  }
  const std::string count = std::to_string(apply.commands_size());
  if (int no = confirm(c, "This makes " + count + (count == "1" ? " change" : " changes at once"))) return no;
  apply.set_only_judge(false);
  auto response = client.apply(apply, service_timeout);
  if (!response) return report_service(c, response.error());
  *result = {{"done", true}, {"changes", steps_json(apply)}, {"sequence", response->sequence()}};
  if (c.json) return exit_ok;
  c.out << done << ", as update " << response->sequence() << "\n";
  if (!response->message().empty()) c.out << "  " << response->message() << "\n";
  if (apply.confirm_s() != 0)
    c.out << "  'holdfast confirm' within " << o.confirm_s << " s keeps it; otherwise it is undone\n";
  return exit_ok;
}

void tell_withheld(Context& c, const core::Tree& tree, const std::string& next) {
  const auto withheld = core::withheld_in(tree);
  if (withheld.empty()) return;
  std::string names = withheld.front();
  for (size_t i = 1; i < withheld.size(); ++i) names += ", " + withheld[i];
  c.err << "holdfast: not in it, as only administrators see it: " << one_line(names) << "\n  next: " << next
        << "\n";
}

int cluster_export(Context& c, const NoOptions&) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client);
  if (!tree) return report_service(c, tree.error());
  tell_withheld(c, *tree);
  const auto configuration = core::configuration_of(*tree);
  if (c.json)
    print_json(c.out, to_json(configuration));
  else
    c.out << to_toml(configuration);
  return exit_ok;
}

int apply_file(Context& c, const ApplyOptions& o) {
  auto text = read_input(c, o.file);
  if (!text) return report(c, text.error());
  auto wanted = parse_configuration(*text, o.file);
  if (!wanted) return report(c, wanted.error());
  for (const auto& slip : slips_in(*wanted)) c.err << "holdfast: " << one_line(slip) << "\n";
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  return lead_to(c, *client, *wanted, o, "the cluster is configured as " + o.file + " says");
}

int confirm_change(Context& c, const NoOptions&) {
  api::Command command;
  command.set_verb(api::Command::CLUSTER_CONFIRM);
  return run_command(c, command, false, "the change stays");
}

int show_log(Context& c, const LogOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  api::HistoryRequest wanted;
  wanted.set_prefix(o.key);
  wanted.set_after(o.after);
  wanted.set_before(o.before);
  wanted.set_limit(o.limit);
  wanted.set_applications(o.applications);
  auto history = client->history(wanted, service_timeout);
  if (!history) return report(c, history.error());
  auto status = client->status(service_timeout);
  if (!status) return report_service(c, status.error());
  if (c.json) {
    Json out = Json::array();
    for (const auto& update : history->updates()) {
      Json changes = Json::array();
      for (const auto& change : update.changes()) changes.push_back(to_json(change));
      out.push_back({{"sequence", update.sequence()},
                     {"wall_time_ms", update.wall_time_ms()},
                     {"node", node_of(*status, update)},
                     {"cause", update.cause()},
                     {"changes", std::move(changes)}});
    }
    print_json(c.out, out);
    return exit_ok;
  }
  // People paste this into tickets. Programs, which may want to put a value back, read the JSON.
  for (auto& update : *history->mutable_updates()) {
    for (auto& change : *update.mutable_changes()) core::hide_secrets(&change);
    const std::string node = node_of(*status, update);
    c.out << update.sequence() << "  " << wall_time(update.wall_time_ms())
          << (node.empty() ? "" : "  " + node) << "  " << update.cause() << "\n";
    for (const auto& change : update.changes()) c.out << "      " << change_text(c.out, change) << "\n";
  }
  if (history->updates().empty()) c.out << "nothing that this node knows of\n";
  if (history->more()) c.out << "there is more: --before " << history->updates().rbegin()->sequence() << "\n";
  return exit_ok;
}

int rollback(Context& c, const RollbackOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto then = read_database(*client);
  if (!then) return report_service(c, then.error());
  if (auto back = go_back(*client, o.sequence, "", false, &*then); !back) return report(c, back.error());
  ApplyOptions back = o.apply;
  back.stored = true;
  return lead_to(c, *client, core::configuration_of(*then), back,
                 "the cluster is configured as after update " + std::to_string(o.sequence));
}

}  // namespace holdfast::cli
