// `holdfast backup`: the cluster database and the files of its resources in one file, and back.
#include "cli/backup.h"

#include <iostream>
#include <nlohmann/json.hpp>

#include "base/read_file.h"
#include "base/version.h"
#include "cli/actions.h"
#include "cli/apply.h"
#include "cli/backup_files.h"
#include "cli/checkpoint_files.h"
#include "cli/files.h"
#include "cli/output.h"
#include "cli/read.h"
#include "cli/service.h"
#include "core/configuration/backup.h"
#include "core/database/nodes.h"

namespace holdfast::cli {
namespace {

constexpr uint64_t files_bytes_max = 1 << 30;  // one message holds all of it
constexpr int attempts_max = 3;

Result<disk::Backup> read_backup(const std::string& file) {
  HOLDFAST_TRY(const auto bytes, read_file(file));
  auto backup = core::decode_backup(bytes);
  if (backup) return backup;
  Error error = backup.error();
  error.message = file + ": " + error.message;
  return fail(error);
}

core::Tree tree_of(const disk::Backup& backup) {
  core::Tree tree;
  (void)tree.load(backup.state().tree());  // decode_backup() has loaded it too
  return tree;
}

Json names_of(const core::Tree& tree, const char* root) {
  return Json(tree.children(root));
}

Result<disk::Backup> read_state(Context& c, client::Client& client) {
  api::Request request;
  request.mutable_read_tree();
  HOLDFAST_TRY(auto answer, client.call(std::move(request), service_timeout));
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  if (answer.tree().keys().empty())
    return fail(ErrorCode::not_member, "this node does not know the database: it is " + status.phase(), 0,
                "run it on a node that is a member");
  disk::Backup backup;
  backup.set_wall_time_ms(static_cast<uint64_t>(c.environment.unix_time()) * 1000);
  backup.set_node(status.node_name());
  backup.set_software(version_text());
  backup.mutable_state()->set_sequence(answer.sequence());
  backup.mutable_state()->set_last_epoch(status.epoch());
  *backup.mutable_state()->mutable_tree() = std::move(*answer.mutable_tree());
  return backup;
}

// The newest of each resource. On the quorum LUN they may be sealed; here they are not, so that another
// cluster can take them, and the database of the backup names them as they are here.
Status add_files(client::Client& client, disk::Backup* backup) {
  core::Tree tree = tree_of(*backup);
  uint64_t total = 0;
  Status complete;
  for (const auto& resource : tree.children("resources")) {
    const auto version = core::version_of(tree, resource, 0);
    if (!version) continue;
    auto read = total + version->place.size_bytes > files_bytes_max
                    ? fail(ErrorCode::full, "a backup holds at most 1 GiB of files")
                    : read_version(client, resource, version->number);
    if (!read) {
      backup->add_missing_files(resource);
      if (complete) complete = fail(read.error().code, "The backup is incomplete", 0, read.error().hint);
      complete.error().message +=
          ". Cannot read the files of resource '" + resource + "': " + read.error().message;
      continue;
    }
    std::string data = std::move(*read);
    total += version->place.size_bytes;
    core::name_content(resource, *version, data, Sequence{backup->state().sequence()}, &tree);
    auto* files = backup->add_files();
    files->set_resource(resource);
    files->set_version(version->number);
    files->set_data(std::move(data));
  }
  *backup->mutable_state()->mutable_tree() = tree.to_proto();
  return complete;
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

Result<disk::Backup> read_cluster(Context& c, client::Client& client, bool with_files, Status* complete) {
  for (int attempt = 1;; ++attempt) {
    HOLDFAST_TRY(auto backup, read_state(c, client));
    *complete = with_files ? add_files(client, &backup) : Status();
    // A running resource may have replaced a version during the read.
    if (*complete || attempt == attempts_max || client.descriptor() < 0) return backup;
  }
}

void warn_of_missing_files(Context& c, const disk::Backup& backup) {
  for (const auto& resource : backup.missing_files())
    c.err << "holdfast: The backup is incomplete: it lacks the files of resource '" << one_line(resource)
          << "' (" << one_line(joined(core::paths_of(tree_of(backup), resource), ", ")) << ")\n";
}

int backup_create(Context& c, const BackupOptions& o) {
  if (o.scheduled) return scheduled_backup(c);
  if (o.file.empty())
    return report(
        c,
        {ErrorCode::invalid_argument, 0, "FILE is required", "holdfast backup create /root/cluster.backup"},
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
    c.out << "wrote the database as of update " << backup->state().sequence() << ", and the files of "
          << backup->files_size() << " resources, to " << o.file << "\n";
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
    for (const auto& name : names) out += (out.empty() ? "" : ", ") + name.get<std::string>();
    return out.empty() ? std::string("none") : out;
  };
  c.out << "Cluster:      " << tree.text("cluster", "Name") << " (" << tree.text("cluster", "Id") << ")\n"
        << "Made:         " << wall_time(backup->wall_time_ms()) << " on " << backup->node() << ", by "
        << backup->software() << "\n"
        << "As of:        update " << backup->state().sequence() << "\n"
        << "Nodes:        " << joined(nodes) << "\n"
        << "Groups:       " << joined(json["groups"]) << "\n"
        << "Resources:    " << joined(json["resources"]) << "\n"
        << (backup->files().empty() ? "Files of:     no resource\n" : "Files of\n");
  for (const auto& files : json["files"])
    c.out << "  " << files["resource"].get<std::string>() << ": " << files["files"] << " files of "
          << wall_time(files["wall_time_ms"]) << ", " << files["bytes"] << " bytes\n";
  if (!backup->missing_files().empty())
    c.out << "The backup is incomplete. It lacks the files of: " << joined(json["missing_files"]) << "\n";
  else
    c.out << "It is whole, and its database is sound.\n";
  return exit_ok;
}

int backup_restore(Context& c, const RestoreOptions& o) {
  auto backup = read_backup(o.apply.file);
  if (!backup) return report(c, backup.error());
  auto then = core::configuration_of(tree_of(*backup));
  core::keep_given_disks(tree_of(*backup), &then);
  std::map<std::string, std::string> names;
  for (const auto& text : o.nodes) {
    const size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return report(
          c, {ErrorCode::invalid_argument, 0, "'" + text + "' is not OLD=NEW", "OLD= leaves the node out"},
          exit_usage);
    names[text.substr(0, equals)] = text.substr(equals + 1);
  }
  core::rename_nodes(names, &then);
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client);
  if (!tree) return report_service(c, tree.error());
  std::string what = "the cluster is configured as in " + o.apply.file;
  if (!o.group.empty()) {
    auto partly = core::with_group_of(then, o.group, core::configuration_of(*tree));
    if (!partly) return report(c, partly.error());
    then = std::move(*partly);
    what = "group '" + o.group + "' is configured as in " + o.apply.file;
  }
  if (o.files)
    warn_of_missing_files(c, *backup);
  else
    backup->clear_files();
  FileRestore files(c, *client, *backup, o);
  files.hold_back(*tree, &then);
  Json result;
  ApplyOptions back = o.apply;
  back.stored = true;
  int exit_code = lead_to(c, *client, then, back, what, &result);
  if (exit_code != exit_ok) return exit_code;
  exit_code = files.run(&result["files"]);
  if (c.json) print_json(c.out, result);
  return exit_code;
}

}  // namespace holdfast::cli
