// `holdfast cluster export`, `apply`, `confirm`, `log` and `rollback`: the configuration as a whole, and its
// history.
#include <iostream>
#include <nlohmann/json.hpp>

#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "model/configuration/past.h"
#include "model/properties/secrets.h"
#include "ops/input/configuration_file.h"
#include "ops/input/unit_check.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {

int confirm_and_apply(Context& c, client::Client& client, const Result<api::Apply>& changes, bool dry_run,
                      const std::string& done, Json* result) {
  if (!changes) return report_service(c, changes.error());
  const auto finish = [&](uint64_t sequence, const std::string& text) {
    if (result != nullptr) *result = changes_json(*changes, sequence);
    if (!c.json) c.out << text << "\n";
    if (c.json && result == nullptr) print_json(c.out, changes_json(*changes, sequence));
    return exit_ok;
  };
  if (changes->commands().empty())
    return finish(0, "There is nothing to change: the configuration already matches");
  const std::string count =
      fmt::format("{} change{}", changes->commands_size(), changes->commands_size() == 1 ? "" : "s");
  const auto submit = [&](bool only_validate) {
    const Progress progress(c, client, (only_validate ? "Validating " : "Applying ") + count);
    return submit_changes(client, *changes, only_validate);
  };
  const auto valid = submit(true);
  if (!c.json && (valid || valid.error().code != ErrorCode::full))
    for (api::Command command : changes->commands()) {
      core::hide_secrets(&command);
      c.out << "  " << in_one_line(core::describe(command)) << "\n";
    }
  if (!valid) return report(c, valid.error());
  if (!valid->message().empty() && (dry_run || c.json || !c.yes))
    c.err << "holdfast: " << in_one_line(valid->message()) << "\n";
  if (dry_run) return finish(0, "Dry run: the changes are valid, and nothing was changed");

  if (int no = confirm(c, "This makes " + count + (changes->commands_size() == 1 ? "" : " at once")))
    return no;
  const auto response = submit(false);
  if (!response) return report_service(c, response.error());
  std::string text = fmt::format("{}, as update {}", in_one_line(done), response->sequence());
  if (!response->message().empty()) text += "\n  " + in_one_line(response->message());
  if (changes->confirm_s() != 0)
    text += fmt::format("\n  The change is undone after {} s unless you run: holdfast confirm",
                        changes->confirm_s());
  return finish(response->sequence(), text);
}

void tell_withheld(Context& c, const core::Tree& tree, const std::string& next) {
  const auto withheld = core::withheld_in(tree);
  if (withheld.empty()) return;
  std::string names = withheld.front();
  for (size_t i = 1; i < withheld.size(); ++i) names += ", " + withheld[i];
  c.err << fmt::format("holdfast: The file omits secrets that only administrators can read: {}\n  next: {}\n",
                       in_one_line(names), next);
}

int cluster_export(Context& c, const NoOptions&) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client);
  if (!tree) return report_service(c, tree.error());
  tell_withheld(c, *tree);
  keep_exact(c.out);
  const auto configuration = core::configuration_of(*tree);
  if (c.json)
    print_json(c.out, ops::to_json(configuration));
  else
    c.out << to_toml(configuration);
  return exit_ok;
}

int apply_file(Context& c, const ApplyOptions& o) {
  auto text = read_input(c, o.file, document_bytes_max);
  if (!text) return report(c, text.error());
  auto wanted = parse_configuration(*text, o.file);
  if (!wanted) return report(c, wanted.error());
  for (const auto& slip : time_unit_warnings(*wanted)) print_warning(c, slip);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  return confirm_and_apply(c, *client, plan_changes(*client, *wanted, o), o.dry_run,
                           fmt::format("Applied {}", o.file));
}

int confirm_change(Context& c, const NoOptions&) {
  api::Command command;
  command.set_verb(api::Command::CLUSTER_CONFIRM);
  return run_command(c, command, false, "Confirmed the change");
}

int show_log(Context& c, const LogOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto log = read_change_log(*client, o);
  if (!log) return report(c, log.error());
  if (c.json) {
    print_json(c.out, to_json(*log));
    return exit_ok;
  }
  // People paste this into tickets. Programs, which may want to put a value back, read the JSON.
  for (auto& update : *log->history.mutable_updates()) {
    for (auto& change : *update.mutable_changes()) core::hide_secrets(&change);
    const std::string node = log->origin(update);
    c.out << update.sequence() << "  " << wall_time(update.wall_time_ms())
          << (node.empty() ? "" : "  " + node) << "  " << in_one_line(update.cause()) << "\n";
    for (const auto& change : update.changes()) c.out << "      " << change_text(c.out, change) << "\n";
  }
  if (log->history.updates().empty()) c.out << "This node has no matching log entries.\n";
  if (log->history.more())
    c.out << fmt::format("For older entries, add: --before {}\n",
                         log->history.updates().rbegin()->sequence());
  return exit_ok;
}

int rollback(Context& c, const RollbackOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  return confirm_and_apply(c, *client, plan_rollback(*client, o.sequence, o.apply), o.apply.dry_run,
                           fmt::format("Rolled the configuration back to update {}", o.sequence));
}

}  // namespace holdfast::cli
