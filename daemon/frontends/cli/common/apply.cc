// `holdfast cluster export`, `apply`, `confirm`, `log` and `rollback`: the configuration as a whole, and its
// history.
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/counted.h"
#include "check/cluster/disk_argument.h"
#include "check/cluster/new_disks.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "holdfast/named.h"
#include "model/configuration/past.h"
#include "model/properties/fields.h"
#include "model/properties/secret_text.h"
#include "model/properties/secrets.h"
#include "model/schema/objects.h"
#include "ops/configuration/modify.h"
#include "ops/input/configuration_file.h"
#include "ops/input/unit_check.h"
#include "ops/session/gaps.h"
#include "ops/session/output.h"
#include "ops/session/progress.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {

namespace {

// Sets `declined` to the exit code if the user does not confirm the changes.
Result<api::Response> validate_and_submit(Context& c, client::Client& client, const api::Apply& changes,
                                          bool dry_run, core::Effects* effects, int* declined) {
  if (changes.commands().empty()) return api::Response();
  const std::string count = counted(changes.commands_size(), "change");
  const auto submit = [&](bool only_validate) {
    const Progress progress(c, client, (only_validate ? "Validating " : "Applying ") + count);
    return submit_changes(client, changes, only_validate);
  };
  auto valid = submit(true);
  if (!c.json &&
      (valid || (valid.error().code != ErrorCode::full && valid.error().code != ErrorCode::conflict)))
    print_changes(c, changes);
  if (!valid) return valid;
  effects->insert(effects->begin(), valid->effects().begin(), valid->effects().end());
  const std::string stops = print_effects(c, *effects);
  // The undo stops the added resources before it takes them out of any Dependencies.
  const bool undo_deletes =
      std::ranges::count(changes.undo(), api::Command::RESOURCE_DELETE, &api::Command::verb) != 0;
  for (const auto& command : changes.undo())
    if (undo_deletes && command.verb() == api::Command::RESOURCE_SET &&
        client::find_named(command.properties(), std::string(core::resource::Dependencies.name)) != nullptr)
      print_warning(c,
                    fmt::format("The undo would restart resource '{}' and its dependents", command.object()));
  warn_of_absent_disks(c, {changes.commands().begin(), changes.commands().end()});
  warn_of_unsafe_disks(c, {changes.commands().begin(), changes.commands().end()});
  if (!valid->message().empty() && (dry_run || c.json || !c.yes))
    c.err << "holdfast: " << in_one_line(core::without_secrets_in(valid->message())) << "\n";
  if (!dry_run)
    *declined = confirm(c, "This makes " + count + (changes.commands_size() == 1 ? "" : " at once") + stops);
  if (dry_run || *declined != exit_ok) return valid;
  auto response = submit(false);
  if (!response && response.error().code == ErrorCode::conflict && !c.json)
    c.out << "Nothing was changed, because another command has interfered.\n";
  return response;
}

// Names the gaps among the listed updates.
void print_gaps(Context& c, const ChangeLog& log, const LogOptions& o) {
  const auto& updates = log.history.updates();
  const uint64_t oldest = log.history.more() ? updates.rbegin()->sequence() : o.after + 1;
  std::string ranges;
  for (const auto& gap : gaps_of(log.history))
    if (gap.last() >= oldest && (o.before == 0 || gap.first() < o.before))
      append_item(ranges, ", ",
                  gap.first() == gap.last() ? std::to_string(gap.last())
                                            : fmt::format("{} to {}", gap.first(), gap.last()));
  if (!ranges.empty())
    c.out << fmt::format("Node '{}' missed the updates {}, and cannot list them one by one.\n  next: {}\n",
                         in_one_line(log.status.node_name()), ranges,
                         in_one_line(other_node_hint(log.status, "log")));
}

}  // namespace

void print_changes(Context& c, const api::Apply& changes) {
  for (api::Command command : changes.commands()) {
    core::hide_secrets(&command);
    c.out << "  " << in_one_line(core::describe(command)) << "\n";
  }
}

std::string print_effects(Context& c, const core::Effects& effects) {
  std::vector<std::string> stopped;
  if (!c.json && !effects.empty()) c.out << "Effects:\n";
  for (const auto& effect : effects) {
    if (!c.json) c.out << "  " << in_one_line(effect.text()) << "\n";
    if (effect.kind() == core::effect::stops) stopped.push_back(effect.object());
  }
  return stopped.empty() ? "" : ", and stops " + core::objects::quoted_list(stopped);
}

int confirm_and_apply(Context& c, client::Client& client, const PlanChanges& plan, bool dry_run,
                      const std::string& done, Json* result) {
  api::Apply changes;
  core::Effects effects;
  int declined = exit_ok;
  bool awaits_confirmation = false;
  const auto response = read_then_write(client, "", [&](const core::Tree& present) -> Result<api::Response> {
    awaits_confirmation = present.exists("unconfirmed");
    effects.clear();
    HOLDFAST_TRY(changes, plan(present, &effects));
    return validate_and_submit(c, client, changes, dry_run, &effects, &declined);
  });
  if (!response) return report_service(c, response.error());
  if (declined != exit_ok) return declined;
  if (awaits_confirmation)
    print_warning(c, "An earlier change will be undone unless you run: holdfast confirm");
  if (result != nullptr) *result = changes_json(changes, response->sequence(), effects);
  if (c.json) {
    if (result == nullptr) print_json(c.out, changes_json(changes, response->sequence(), effects));
  } else if (changes.commands().empty()) {
    print_effects(c, effects);
    c.out << "There is nothing to change: "
          << (effects.empty() ? "the configuration already matches\n"
                              : "the rest of the configuration matches\n");
  } else if (dry_run) {
    c.out << "Dry run: the changes are valid, and nothing was changed\n";
  } else {
    c.out << fmt::format("{}, as update {}\n", in_one_line(done), response->sequence());
    if (!response->message().empty())
      c.out << "  " << in_one_line(core::without_secrets_in(response->message())) << "\n";
    if (changes.confirm_s() != 0)
      c.out << fmt::format("  The change is undone after {} s unless you run: holdfast confirm\n",
                           changes.confirm_s());
  }
  return exit_ok;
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
  const auto configuration = core::without_implied_states(core::configuration_of(*tree));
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
  const auto plan = [&](const core::Tree& present, core::Effects*) {
    return plan_changes(present, *wanted, o);
  };
  return confirm_and_apply(c, *client, plan, o.dry_run, fmt::format("Applied {}", o.file));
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
  print_gaps(c, *log, o);
  if (log->history.more())
    c.out << fmt::format("For older entries, add: --before {}\n",
                         log->history.updates().rbegin()->sequence());
  return exit_ok;
}

int rollback(Context& c, const RollbackOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto plan = [&](const core::Tree& present, core::Effects* lasting) {
    std::string warning;
    auto changes = plan_rollback(*client, present, o.sequence, o.apply, &warning, lasting);
    if (!warning.empty()) print_warning(c, warning);
    return changes;
  };
  return confirm_and_apply(c, *client, plan, o.apply.dry_run,
                           fmt::format("Rolled the configuration back to update {}", o.sequence));
}

}  // namespace holdfast::cli
