// `holdfast backup`: the cluster database and the files of its resources in one file, and back.
#include "ops/backup/backup.h"

#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/counted.h"
#include "base/version.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "model/configuration/backup.h"
#include "model/configuration/machines.h"
#include "model/state/nodes.h"
#include "ops/backup/backup_files.h"
#include "ops/session/files.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

Json names_of(const core::Tree& tree, const char* root) {
  return Json(tree.children(root));
}

Json files_of(const disk::Backup& backup, const core::Tree& tree) {
  Json out = Json::array();
  for (const auto& files : backup.files()) {
    const auto version = core::version_of(tree, files.resource(), files.version());
    out.push_back({{"resource", files.resource()},
                   {"version", files.version()},
                   {"wall_time_ms", version->wall_time_ms},
                   {"files", version->files},
                   {"bytes", files.data().size()}});
  }
  return out;
}

}  // namespace

int backup_create(Context& c, const BackupOptions& o) {
  if (o.scheduled) return scheduled_backup(c);
  if (o.file.empty())
    return report(c,
                  {ErrorCode::invalid_argument, 0, "Cannot create a backup: FILE is required",
                   "Name the file, for example: holdfast backup create /root/cluster.backup"},
                  exit_usage);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  Status complete;
  const auto backup = read_cluster(c, *client, o.files, &complete);
  if (!backup) return report_service(c, backup.error());
  // For root alone: it holds whatever the database does.
  if (auto written = write_new_file(o.file, core::encode_backup(*backup), 0600); !written)
    return report(c, written.error());
  tell_withheld(c, tree_of(*backup));
  if (!complete) {
    complete.error().message = "Wrote " + o.file + ". " + complete.error().message;
    return report(c, complete.error());
  }
  if (c.json)
    print_json(c.out, Json{{"done", true},
                           {"file", o.file},
                           {"sequence", backup->state().sequence()},
                           {"files", backup->files_size()}});
  else
    c.out << fmt::format("Wrote the database as of update {}, and the files of {}, to {}\n",
                         backup->state().sequence(), counted(backup->files().size(), "resource"), o.file);
  return exit_ok;
}

int backup_inspect(Context& c, const BackupOptions& o) {
  auto backup = read_backup(o.file);
  if (!backup) return report(c, backup.error());
  const auto tree = tree_of(*backup);
  Json nodes = Json::array();
  for (const auto& node : core::all_nodes(tree)) nodes.push_back(node.name);
  const Json json = {{"good", true},
                     {"cluster_name", tree.text("cluster", "Name")},
                     {"cluster_id", tree.text("cluster", "Id")},
                     {"sequence", backup->state().sequence()},
                     {"wall_time_ms", backup->wall_time_ms()},
                     {"node", backup->node()},
                     {"software", backup->software()},
                     {"nodes", nodes},
                     {"groups", names_of(tree, "groups")},
                     {"resources", names_of(tree, "resources")},
                     {"files", files_of(*backup, tree)},
                     {"missing_files", std::vector<std::string>(backup->missing_files().begin(),
                                                                backup->missing_files().end())}};
  if (c.json) {
    print_json(c.out, json);
    return exit_ok;
  }
  const auto joined = [](const Json& names) {
    std::string out;
    for (const auto& name : names) append_item(out, ", ", name.get<std::string>());
    return out.empty() ? std::string("none") : out;
  };
  c.out << fmt::format(
      "Cluster:      {} ({})\nMade:         {} on {}, by {}\nAs of:        update {}\nNodes:        "
      "{}\nGroups:       {}\nResources:    {}\n{}",
      tree.text("cluster", "Name"), tree.text("cluster", "Id"), wall_time(backup->wall_time_ms()),
      backup->node(), backup->software(), backup->state().sequence(), joined(nodes), joined(json["groups"]),
      joined(json["resources"]), (backup->files().empty() ? "Files of:     no resource\n" : "Files of\n"));
  for (const auto& files : json["files"])
    c.out << "  " << files["resource"].get<std::string>()
          << fmt::format(": {} of {}, {} bytes\n", counted(files["files"].get<uint64_t>(), "file"),
                         wall_time(files["wall_time_ms"]), files["bytes"].dump());
  if (!backup->missing_files().empty())
    c.out << fmt::format("The backup is incomplete. It lacks the files of: {}\n",
                         joined(json["missing_files"]));
  else
    c.out << "The backup is complete, and its database is valid.\n";
  return exit_ok;
}

int backup_restore(Context& c, const RestoreOptions& o) {
  auto backup = read_backup(o.apply.file);
  if (!backup) return report(c, backup.error());
  const core::Tree stored = tree_of(*backup);
  auto then = core::configuration_of(stored);
  core::keep_given_disks(stored, &then);
  core::NodeNames names;
  for (const auto& text : o.nodes) {
    const size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return report(
          c,
          {ErrorCode::invalid_argument, 0, fmt::format("Cannot use --node '{}': expected OLD=NEW", text),
           "Write OLD= to omit a node"},
          exit_usage);
    names[text.substr(0, equals)] = text.substr(equals + 1);
  }
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (o.files)
    warn_of_missing_files(c, *backup);
  else
    backup->clear_files();
  FileRestore files(c, *client, *backup, o);
  ApplyOptions back = o.apply;
  back.stored = true;
  const auto plan = [&](const core::Tree& present, core::Effects* lasting) -> Result<api::Apply> {
    HOLDFAST_TRY(auto wanted, o.group.empty() ? Result<core::Configuration>(then)
                                              : core::with_group_of(then, o.group, {}));
    if (!o.group.empty()) wanted.cluster = core::configuration_of(present).cluster;
    for (const auto& warning : core::fit_to_machines(&wanted, stored, present, names))
      print_warning(c, warning);
    *lasting = core::lasting_changes(stored, present);
    if (!o.group.empty()) {
      std::erase_if(*lasting,
                    [&](const auto& effect) { return !wanted.resources.contains(effect.object()); });
      HOLDFAST_TRY(wanted, core::with_group_of(wanted, o.group, core::configuration_of(present)));
    }
    HOLDFAST_TRY(auto changes, plan_changes(present, std::move(wanted), back));
    files.hold_back(present, &changes);
    RETURN_IF_ERROR(files.check_undo(present));
    return changes;
  };
  const std::string done = o.group.empty()
                               ? fmt::format("Restored the configuration from {}", o.apply.file)
                               : fmt::format("Restored group '{}' from {}", o.group, o.apply.file);
  Json result;
  int exit_code = confirm_and_apply(c, *client, plan, back.dry_run, done, &result);
  if (exit_code != exit_ok) return exit_code;
  exit_code = files.run(&result["files"]);
  if (exit_code != exit_ok) result["done"] = false;
  if (c.json) print_json(c.out, result);
  return exit_code;
}

}  // namespace holdfast::cli
