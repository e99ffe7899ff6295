#include "frontends/cli/objects/checkpoint_files.h"

#include <algorithm>
#include <cstring>
#include <iomanip>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>

#include "frontends/cli/common/actions.h"
#include "frontends/cli/objects/text_diff.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "storage/files/safe_paths.h"

namespace holdfast::cli {
namespace {

using Kind = ArchivedFile::Kind;
constexpr size_t text_bytes_max = 256 * 1024;

std::string mode_text(const ArchivedFile& file) {
  return fmt::format("{:04o}", file.mode);
}
const char* kind_text(Kind kind) {
  return kind == Kind::folder ? "folder" : kind == Kind::link ? "link" : "file";
}

bool is_text(const ArchivedFile& file) {
  return file.kind == Kind::file && file.content.size() <= text_bytes_max &&
         std::none_of(file.content.begin(), file.content.end(), [](char c) {
           return (static_cast<unsigned char>(c) < 0x20 && !strchr("\t\n\f\r", c)) || c == '\0' || c == 0x7f;
         });
}

// One side of a comparison, or what is shown.
struct Moment {
  uint64_t version = 0;  // 0: the files of this node, now
  std::string node;
  uint64_t wall_time_ms = 0;
  std::vector<ArchivedFile> files;

  std::string title() const {
    return version == 0 ? fmt::format("the current files on {}", node)
                        : fmt::format("version {} of {}, from {}", version, wall_time(wall_time_ms), node);
  }
  Json json() const { return {{"version", version}, {"node", node}, {"wall_time_ms", wall_time_ms}}; }
};

struct VersionReader {
  client::Client client;
  core::Tree tree;
  api::Status status;

  static Result<VersionReader> open(Context& c) {
    HOLDFAST_TRY(auto client, connect(c));
    HOLDFAST_TRY(auto tree, read_database(client, "resources"));
    HOLDFAST_TRY(auto status, client.status(service_timeout));
    return VersionReader{std::move(client), std::move(tree), std::move(status)};
  }
  Result<Moment> stored(const std::string& resource, uint64_t number) {
    HOLDFAST_TRY(const auto version, find_version(tree, resource, number));
    HOLDFAST_TRY(const auto data, read_version(client, resource, version.number));
    Moment out;
    out.version = version.number;
    out.node = node_name(status, static_cast<uint32_t>(version.node.value));
    out.wall_time_ms = version.wall_time_ms;
    HOLDFAST_TRY(out.files, read_archive(data));
    // The archive still contains the paths that were removed from the version.
    if (!version.paths.empty())
      std::erase_if(out.files,
                    [&](const ArchivedFile& file) { return !is_within_any(file.path, version.paths); });
    return out;
  }
  Result<Moment> here(Context& c, const std::string& resource) {
    const auto paths = core::paths_of(tree, resource);
    if (paths.empty())
      return fail(
          ErrorCode::not_found,
          fmt::format("Cannot compare local files: resource '{}' no longer has checkpointed paths", resource),
          0, "Specify two stored versions instead");
    if (!c.node.empty() && c.node != own_name(c, status))
      return fail(ErrorCode::unsupported,
                  fmt::format("Cannot compare the files of node {} from another node", c.node), 0,
                  "Run the command on that node, or specify two stored versions");
    Moment out;
    out.node = own_name(c, status);
    out.wall_time_ms = static_cast<uint64_t>(c.environment.unix_time()) * 1000;
    HOLDFAST_TRY(const auto packed, pack_files(paths));
    HOLDFAST_TRY(out.files, read_archive(packed.data));
    return out;
  }
};

FileChange compare(const ArchivedFile& before, const ArchivedFile& after) {
  FileChange out;
  out.path = after.path;
  const auto note = [&](const char* what, const std::string& from, const std::string& to) {
    if (from != to) out.what.push_back(std::string(what) + " " + from + " -> " + to);
  };
  note("kind", kind_text(before.kind), kind_text(after.kind));
  note("mode", mode_text(before), mode_text(after));
  note("owner", before.owner, after.owner);
  note("group", before.group, after.group);
  const bool are_exact = !before.exact_acls.empty() && !after.exact_acls.empty();
  if (before.access != after.access || (are_exact && before.exact_acls != after.exact_acls))
    out.what.emplace_back("ACL");
  if (before.attributes != after.attributes) out.what.emplace_back("extended attributes");
  if (before.kind == Kind::link && after.kind == Kind::link)
    note("target", before.content, after.content);
  else if (before.kind == after.kind && before.content != after.content)
    out.what.insert(out.what.begin(), "content");
  if (before.content != after.content && is_text(before) && is_text(after))
    out.text = text_diff(before.content, after.content);
  return out;
}

Json json_of(const ArchivedFile& file) {
  return {{"path", file.path},
          {"kind", kind_text(file.kind)},
          {"mode", mode_text(file)},
          {"owner", file.owner},
          {"group", file.group},
          {"bytes", file.size_bytes},
          {"modified_unix", file.modified_unix},
          {"target", file.kind == Kind::link ? file.content : ""}};
}

// A resource that runs has its newest files on its owner alone.
void say_where_it_runs(Context& c, const VersionReader& reader, const std::string& resource) {
  const std::string group = reader.tree.text("resources/" + resource, "Group");
  for (const auto& g : reader.status.groups())
    if (g.name() == group && !g.owner().empty() && g.owner() != own_name(c, reader.status))
      c.out << fmt::format("The group is on {}, where the files may be different.\n", g.owner());
}

}  // namespace

std::vector<FileChange> changed_files(const std::vector<ArchivedFile>& before,
                                      const std::vector<ArchivedFile>& after) {
  std::map<std::string, std::pair<const ArchivedFile*, const ArchivedFile*>> all;
  for (const auto& file : before) all[file.path].first = &file;
  for (const auto& file : after) all[file.path].second = &file;
  std::vector<FileChange> out;
  for (const auto& [path, both] : all) {
    const auto [old, now] = both;
    if (!old || !now) {
      out.push_back({old ? FileChange::Kind::removed : FileChange::Kind::added, path, {}, {}});
    } else if (auto change = compare(*old, *now); !change.what.empty()) {
      out.push_back(std::move(change));
    }
  }
  return out;
}

int checkpoint_show(Context& c, const CheckpointOptions& o) {
  auto reader = VersionReader::open(c);
  if (!reader) return report_service(c, reader.error());
  const auto shown = reader->stored(o.resource, o.version);
  if (!shown) return report(c, shown.error());
  if (c.json) {
    Json json = shown->json(), files = Json::array();
    for (const auto& file : shown->files) files.push_back(json_of(file));
    json["resource"] = o.resource;
    json["files"] = std::move(files);
    print_json(c.out, json);
    return exit_ok;
  }
  c.out << shown->title() << "\n";
  // No table: it would cut long paths.
  for (const auto& file : shown->files) {
    const bool folder = file.kind == Kind::folder, link = file.kind == Kind::link;
    const std::string written = folder ? "-" : wall_time(file.modified_unix * 1000).substr(0, 19);
    c.out << mode_text(file) << "  " << std::left << std::setw(16) << file.owner + ":" + file.group
          << std::right << std::setw(9) << file.size_bytes << "  " << std::left << std::setw(19) << written
          << "  " << in_one_line(file.path)
          << (folder ? "/"
              : link ? " -> " + in_one_line(file.content)
                     : "")
          << "\n";
  }
  return exit_ok;
}

int checkpoint_diff(Context& c, const CheckpointOptions& o) {
  auto reader = VersionReader::open(c);
  if (!reader) return report_service(c, reader.error());
  const auto before = reader->stored(o.resource, o.version);
  if (!before) return report(c, before.error());
  const auto after = o.other ? reader->stored(o.resource, o.other) : reader->here(c, o.resource);
  if (!after) return report(c, after.error());
  const auto changes = changed_files(before->files, after->files);
  static constexpr const char* kinds[] = {"added", "removed", "changed"};
  if (c.json) {
    Json all = Json::array();
    for (const auto& change : changes)
      all.push_back({{"kind", kinds[static_cast<int>(change.kind)]},
                     {"path", change.path},
                     {"what", change.what},
                     {"diff", change.text}});
    print_json(c.out, Json{{"resource", o.resource},
                           {"from", before->json()},
                           {"to", after->json()},
                           {"changes", std::move(all)}});
    return exit_ok;
  }
  c.out << "from " << before->title() << "\nto   " << after->title() << "\n";
  if (!o.other) say_where_it_runs(c, *reader, o.resource);
  for (const auto& change : changes) {
    c.out << kinds[static_cast<int>(change.kind)] << " " << in_one_line(change.path);
    const char* separator = ": ";
    for (const auto& what : change.what) c.out << separator << in_one_line(what), separator = ", ";
    c.out << "\n" << change.text;
  }
  if (changes.empty()) c.out << "No differences.\n";
  return exit_ok;
}

}  // namespace holdfast::cli
