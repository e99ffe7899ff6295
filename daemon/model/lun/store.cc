#include "model/lun/store.h"

#include <algorithm>
#include <filesystem>
#include <map>

#include "base/crc32c.h"
#include "model/lun/layout.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

std::string versions_key(const std::string& resource) {
  return resource_path(resource) + "/Checkpoints";
}

std::optional<uint64_t> first_gap(std::vector<Extent> used, Extent region, uint64_t size_bytes) {
  std::sort(used.begin(), used.end(),
            [](const auto& a, const auto& b) { return a.offset_bytes < b.offset_bytes; });
  const uint64_t wanted = round_up_block(size_bytes), end = region.offset_bytes + region.size_bytes;
  uint64_t at = region.offset_bytes;
  for (const auto& extent : used) {
    if (extent.offset_bytes >= at + wanted) break;
    at = std::max(at, round_up_block(extent.offset_bytes + extent.size_bytes));
  }
  return at + wanted <= end ? std::optional(at) : std::nullopt;
}

}  // namespace

Extent file_region(const disk::Superblock& superblock, uint64_t lun_bytes) {
  const uint64_t start = round_up_block(superblock.log_start_bytes() + superblock.log_size_bytes());
  return {start, lun_bytes > start ? lun_bytes - start : 0};
}

std::vector<FileVersion> versions_of(const Tree& tree, const std::string& resource) {
  std::vector<FileVersion> out;
  const std::string root = versions_key(resource);
  for (const auto& child : tree.children(root)) {
    const Tree::Key& key = tree.key(root + "/" + child);
    out.push_back({key.get(checkpoint::Number),
                   {key.get(checkpoint::Offset), key.get(checkpoint::Size)},
                   static_cast<uint32_t>(key.get(checkpoint::Crc)),
                   key.get(checkpoint::Token),
                   NodeId{key.get(checkpoint::Node)},
                   key.get(checkpoint::Time),
                   static_cast<uint32_t>(key.get(checkpoint::Files)),
                   key.get(checkpoint::Paths),
                   key.get(checkpoint::Restored),
                   key.get(checkpoint::Lineage)});
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.number < b.number; });
  return out;
}

std::optional<FileVersion> version_of(const Tree& tree, const std::string& resource, uint64_t number) {
  const auto versions = versions_of(tree, resource);
  for (auto version = versions.rbegin(); version != versions.rend(); ++version)
    if (number == 0 || version->number == number) return *version;
  return {};
}

std::string plain_path(const std::string& path) {
  std::string plain = std::filesystem::path(path).lexically_normal().string();
  if (plain.size() > 1 && plain.back() == '/') plain.pop_back();
  return plain;
}

std::vector<std::string> paths_of(const Tree& tree, const std::string& resource) {
  auto paths = tree.get(resource_path(resource), resource::CheckpointFiles);
  for (auto& path : paths) path = plain_path(path);
  return paths;
}

std::vector<std::string> paths_covered(const FileVersion& version, const std::vector<std::string>& now) {
  if (version.paths.empty()) return now;  // written by an older release
  std::vector<std::string> out;
  for (const auto& path : now) {
    bool covered = false;
    for (const auto& then : version.paths) covered = covered || at_or_below(path, then);
    if (covered) out.push_back(path);
    for (const auto& then : version.paths)
      if (!covered && at_or_below(then, path)) out.push_back(then);
  }
  return out;
}

void forget_removed_paths(const Tree& tree, const std::string& resource, std::vector<std::string> next,
                          Edit* edit) {
  for (auto& path : next) path = plain_path(path);
  const auto before = paths_of(tree, resource);
  if (next == before) return;
  const auto versions = versions_of(tree, resource);
  edit->require_absent(version_key(resource, versions.empty() ? 1 : versions.back().number + 1));
  for (FileVersion version : versions) {
    const std::string key = version_key(resource, version.number);
    const auto described = version.paths;
    // An earlier release may have removed a path without changing the versions.
    for (const auto& listed : {before, next}) {
      version.paths = paths_covered(version, listed);
      if (version.paths.empty()) break;
    }
    std::ranges::sort(version.paths);
    if (!version.paths.empty() && version.paths == described) continue;
    edit->require_key(key);
    if (version.paths.empty())
      edit->remove(key);
    else  // A node that has stored the removed path may now have its only copy.
      edit->set(key, checkpoint::Paths, version.paths).unset(key, checkpoint::Lineage);
  }
}

void forget_removed_paths(const Tree& tree, Transaction* transaction) {
  std::map<std::string, std::vector<std::string>> next;  // by resource
  for (const auto& change : transaction->changes()) {
    if (parent_path(change.key()) != "resources") continue;
    const std::string name = change.key().substr(change.key().find('/') + 1);
    if (change.kind() == tree::Change::DELETE_KEY) next.erase(name);
    const auto& paths = change.value().list().items();
    if (change.name() == resource::CheckpointFiles)
      next[name].assign(paths.begin(),
                        change.kind() == tree::Change::SET_VALUE ? paths.end() : paths.begin());
  }
  Edit edit;
  for (auto& [name, paths] : next) forget_removed_paths(tree, name, std::move(paths), &edit);
  transaction->MergeFrom(edit.done());
}

std::optional<uint64_t> find_space(const Tree& tree, const std::vector<Extent>& taken, Extent region,
                                   uint64_t size_bytes) {
  std::vector<Extent> used = taken;
  for (const auto& resource : tree.children("resources"))
    for (const auto& version : versions_of(tree, resource)) used.push_back(version.place);
  return first_gap(std::move(used), region, size_bytes);
}

std::string version_key(const std::string& resource, uint64_t number) {
  return versions_key(resource) + "/" + std::to_string(number);
}

std::optional<Room> find_room(const Tree& tree, std::vector<Extent> taken, Extent region,
                              const std::string& resource, uint64_t size_bytes) {
  if (const auto free = find_space(tree, taken, region, size_bytes)) return Room{*free, {}};
  std::vector<Relocation> older;
  for (const auto& name : tree.children("resources")) {
    const auto versions = versions_of(tree, name);
    if (!versions.empty()) taken.push_back(versions.back().place);
    for (size_t i = 0; i + 1 < versions.size(); ++i) older.push_back({name, versions[i]});
  }
  const auto rank = [&](const Relocation& old) {
    return std::pair(old.resource != resource, old.version.wall_time_ms);
  };
  std::stable_sort(older.begin(), older.end(),
                   [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  const auto gap_after_dropping = [&](const Relocation& last) {
    std::vector<Extent> used = taken;
    for (const Relocation* kept = &last + 1; kept != older.data() + older.size(); ++kept)
      used.push_back(kept->version.place);
    return first_gap(std::move(used), region, size_bytes);
  };
  const auto last = std::partition_point(older.begin(), older.end(),
                                         [&](const Relocation& old) { return !gap_after_dropping(old); });
  if (last == older.end()) return std::nullopt;
  Room room{*gap_after_dropping(*last), {}};
  for (const auto& [name, version] : older)
    if (version.place.offset_bytes < room.offset_bytes + round_up_block(size_bytes) &&
        room.offset_bytes < version.place.offset_bytes + version.place.size_bytes)
      room.dropped_keys.push_back(version_key(name, version.number));
  return room;
}

std::optional<std::string> capture_report(const Tree& tree, const std::string& resource,
                                          uint64_t generation) {
  const Tree::Key& key = tree.key(resource_path(resource));
  if (!key.find(resource::CaptureGeneration) || key.get(resource::CaptureGeneration) != generation ||
      key.get(resource::CapturePaths) != paths_of(tree, resource))
    return std::nullopt;
  return key.get(resource::CaptureProblem);
}

std::string unsaved_warning(const Tree& tree, const std::string& resource, uint64_t generation) {
  if (tree.get(resource_path(resource), resource::AwaitsFiles))
    return fmt::format(
        "Resource '{}' stays offline until a restore has stored its files. If 'holdfast backup restore' was "
        "interrupted, repeat it",
        resource);
  const std::string problem = capture_report(tree, resource, generation).value_or("");
  if (!problem.empty())
    return fmt::format("The checkpointed files of resource '{}' have unsaved changes: {}", resource, problem);
  if (tree.get(resource_path(resource), resource::CheckpointFiles).empty() ||
      resource_state(tree, resource) != ResourceState::online ||
      !tree.children(versions_key(resource)).empty())
    return {};
  return fmt::format(
      "Resource '{}' runs, but no version of its checkpointed files is stored, so another node would start "
      "without them. Check that the paths exist on its node",
      resource);
}

void add_version(const Tree& tree, const std::string& resource, FileVersion version, uint64_t keep,
                 Edit* edit) {
  auto known = versions_of(tree, resource);
  version.number = known.empty() ? 1 : known.back().number + 1;
  if (version.lineage == 0)
    version.lineage = known.empty() || known.back().lineage == 0 ? version.token : known.back().lineage;
  const std::string root = versions_key(resource), key = root + "/" + std::to_string(version.number);
  edit->require_absent(key)
      .set(key, checkpoint::Lineage, version.lineage)
      .set(key, checkpoint::Number, version.number)
      .set(key, checkpoint::Offset, version.place.offset_bytes)
      .set(key, checkpoint::Size, version.place.size_bytes)
      .set(key, checkpoint::Crc, uint64_t{version.crc})
      .set(key, checkpoint::Token, version.token)
      .set(key, checkpoint::Node, version.node.value)
      .set(key, checkpoint::Time, version.wall_time_ms)
      .set(key, checkpoint::Files, uint64_t{version.files})
      .set(key, checkpoint::Paths, version.paths);
  if (tree.get(resource_path(resource), resource::FilesOn) != 0)
    edit->unset(resource_path(resource), resource::FilesOn);
  if (version.restored) edit->set(key, checkpoint::Restored, true);
  while (!known.empty() && known.size() + 1 > std::max<uint64_t>(keep, 1)) {
    edit->remove(root + "/" + std::to_string(known.front().number));
    known.erase(known.begin());
  }
}

void name_content(const std::string& resource, const FileVersion& version, const std::string& content,
                  Sequence now, Tree* tree) {
  const std::string key = version_key(resource, version.number);
  Edit edit;
  edit.set(key, checkpoint::Size, uint64_t{content.size()})
      .set(key, checkpoint::Crc, uint64_t{crc32c(content.data(), content.size())});
  tree->apply(edit.done(), now);
}

std::vector<Relocation> relocate_versions(
    Extent region, const std::function<bool(const FileVersion&)>& holds,
    const std::function<bool(const std::string& resource, const FileVersion&)>& has, Sequence now, Tree* tree,
    std::vector<std::string>* gone) {
  std::vector<Relocation> out, homeless;
  Edit removed;
  const auto key = [](const std::string& resource, const FileVersion& version) {
    return version_key(resource, version.number);
  };
  for (const auto& resource : tree->children("resources"))
    for (const auto& version : versions_of(*tree, resource)) {
      const uint64_t end = region.offset_bytes + region.size_bytes;
      const bool inside = version.place.offset_bytes >= region.offset_bytes &&
                          version.place.offset_bytes <= end &&
                          version.place.size_bytes <= end - version.place.offset_bytes;
      if (inside && holds(version)) continue;
      removed.remove(key(resource, version));
      if (has(resource, version)) homeless.push_back({resource, version});
      if (version.number == version_of(*tree, resource, 0)->number) gone->push_back(resource);
    }
  const Tree before = *tree;
  const auto apply = [&](const Edit& edit) { tree->apply(edit.done(), now); };
  apply(removed);
  for (auto& [resource, version] : homeless) {
    const auto place = find_space(*tree, {}, region, version.place.size_bytes);
    if (!place) continue;
    version.place.offset_bytes = *place;
    Edit back;
    for (const auto& [name, value] : before.key(key(resource, version)).values)
      back.set(key(resource, version), name, value);
    back.set(key(resource, version), checkpoint::Offset, *place);
    apply(back);
    out.push_back({resource, version});
  }
  std::erase_if(*gone, [&](const std::string& resource) {
    return version_of(*tree, resource, version_of(before, resource, 0)->number).has_value();
  });
  return out;
}

}  // namespace holdfast::core
