// `holdfast checkpoint`: files that follow a resource from node to node.
#include <sys/stat.h>

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/text/shell_word.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/objects/checkpoint_files.h"
#include "ops/configuration/file_versions.h"
#include "ops/session/files.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "storage/files/saved_files.h"

namespace holdfast::cli {

int checkpoint_list(Context& c, const CheckpointOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  auto tree = read_database(*client, "resources");
  if (!tree) return report_service(c, tree.error());
  auto status = client->status(service_timeout);
  if (!status) return report_service(c, status.error());
  Json all = Json::array();
  Table table({"RESOURCE", "VERSION", "WHEN", "NODE", "FILES", "SIZE"});
  for (const auto& resource : tree->children("resources")) {
    if (!o.resource.empty() && resource != o.resource) continue;
    const std::string key = "resources/" + resource;
    const auto paths = tree->list(key, "CheckpointFiles");
    if (paths.empty() && !tree->exists(key + "/Checkpoints")) continue;
    Json versions = Json::array();
    for (const auto& version : core::versions_of(*tree, resource)) {
      const std::string node = node_name(*status, static_cast<uint32_t>(version.node.value));
      versions.push_back({{"version", version.number},
                          {"wall_time_ms", version.wall_time_ms},
                          {"node", node},
                          {"files", version.files},
                          {"bytes", version.place.size_bytes}});
      table.row({resource, std::to_string(version.number), wall_time(version.wall_time_ms), node,
                 std::to_string(version.files), std::to_string(version.place.size_bytes)});
    }
    if (!c.json) {
      c.out << resource << ":";
      for (const auto& path : paths) c.out << " " << path;
      c.out << "\n";
    }
    all.push_back({{"resource", resource}, {"paths", paths}, {"versions", std::move(versions)}});
  }
  if (c.json)
    print_json(c.out, all);
  else if (all.empty())
    c.out << "No resource has checkpointed files. Add some with: holdfast checkpoint add RESOURCE PATH\n";
  else if (!table.empty())
    table.print(c.out);
  return exit_ok;
}

int checkpoint_copies(Context& c, const CheckpointOptions& o) {
  const auto config = load_node_config(c.config_path);
  const auto names = config ? list_saved_files(config->state_dir) : fail(config.error());
  if (!names) return report(c, names.error());
  for (const auto& name : o.remove)
    if (std::find(names->begin(), names->end(), name) == names->end())
      return report(c, {ErrorCode::not_found, 0, "Cannot remove '" + name + "': this node has no such copy",
                        "List the copies: holdfast checkpoint copies"});
  const std::string root = saved_files_dir(config->state_dir) + "/";
  if (!o.remove.empty())
    if (const int no = confirm(c, "This permanently deletes saved files that no stored version contains"))
      return no;
  Json copies = Json::array();
  for (const auto& name : o.remove.empty() ? *names : o.remove) {
    const auto scan = scan_files({root + name});
    if (!scan) return report(c, scan.error());
    if (const Status removed = o.remove.empty() ? Status{} : remove_tree(root + name); !removed)
      return report(c, removed.error());
    if (!c.json)
      c.out << (o.remove.empty() ? "" : "Removed ") << in_one_line(name) << " in " << in_one_line(root)
            << "\n";
    Json files = Json::array();
    for (const auto& [path, stamp] : scan->files) {
      if (stamp.type == S_IFDIR) continue;
      const std::string original = path.substr(root.size() + name.size());
      files.push_back({{"path", to_utf8(original)}, {"bytes", stamp.size}});
      if (!c.json) c.out << "  " << in_one_line(original) << " (" << stamp.size << " bytes)\n";
    }
    copies.push_back({{"name", to_utf8(name)}, {"directory", to_utf8(root + name)}, {"files", files}});
  }
  if (c.json)
    print_json(c.out, copies);
  else if (copies.empty())
    c.out << "This node has no saved copies.\n";
  return exit_ok;
}

int checkpoint_save(Context& c, const CheckpointOptions& o) {
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  const auto files = read_version(*client, o.resource, o.version);
  if (!files) return report(c, files.error());
  if (auto written = write_new_file(o.file, *files, 0600); !written) return report(c, written.error());
  if (c.json)
    print_json(c.out, Json{{"done", true}, {"file", o.file}, {"bytes", files->size()}});
  else
    c.out << fmt::format("Wrote {} bytes to {}. List its contents with: tar --zstd -tvf {}\n", files->size(),
                         o.file, shell_word(o.file));
  return exit_ok;
}

int checkpoint_restore(Context& c, const CheckpointOptions& o) {
  // The resource could not start with a version that is damaged, or whose key is lost.
  auto client = connect(c);
  if (!client) return report_service(c, client.error());
  if (const auto tree = read_database(*client, core::resource_path(o.resource));
      !o.force && tree && find_version(*tree, o.resource, o.version))
    if (auto read = read_version(*client, o.resource, o.version); !read) {
      append_item(read.error().hint, ". ", "If other nodes can read the version, add --force");
      return report(c, fail(fmt::format("Cannot restore version {} of resource '{}'", o.version, o.resource),
                            read.error())
                           .error());
    }
  api::Command command;
  command.set_verb(api::Command::RESOURCE_RESTORE);
  command.set_object(o.resource);
  auto* p = command.add_properties();
  p->set_name("Version");
  p->set_value(std::to_string(o.version));
  return run_command(
      c, command, false,
      fmt::format("Resource '{}' will start with version {} of its files", o.resource, o.version));
}

}  // namespace holdfast::cli
