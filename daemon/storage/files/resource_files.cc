#include "storage/files/resource_files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/stable_id.h"
#include "model/lun/files.h"
#include "storage/files/safe_paths.h"
#include "storage/files/saved_files.h"

namespace holdfast {
namespace {

using Paths = ResourceFiles::Paths;
using Facts = google::protobuf::RepeatedPtrField<disk::FileRecord::Fact>;

std::map<std::string, std::string> to_map(const Facts& facts) {
  std::map<std::string, std::string> values;
  for (const auto& fact : facts) values[fact.path()] = fact.value();
  return values;
}

Facts to_facts(const std::map<std::string, std::string>& values) {
  Facts facts;
  for (const auto& [path, value] : values) {
    auto* fact = facts.Add();
    fact->set_path(path);
    fact->set_value(value);
  }
  return facts;
}

Paths without(Paths paths, const Paths& excluded) {
  std::erase_if(paths, [&](const std::string& path) { return is_within_any(path, excluded); });
  return paths;
}

// Resolves the links in the existing part of a path. The capture itself reports a path that cannot be read.
std::string resolved(const std::string& path) {
  std::error_code unreadable;
  const std::string real = std::filesystem::weakly_canonical(path, unreadable);
  return unreadable ? path : real;
}

Result<bool> is_mount_point(const std::string& path) {
  struct statx s {};
  if (statx(AT_FDCWD, path.c_str(), AT_NO_AUTOMOUNT, 0, &s) == 0)
    return (s.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  if (errno == ENOENT) return false;
  return file_error("read", path);
}

// Returns why the program could not use `root` on the next node, or an empty string.
std::string layout_problem(const std::string& root, const Paths& roots, const FileScan& scan) {
  if (scan.special.contains(root)) return "the path is a socket, a pipe or a device";
  const auto found = scan.files.find(root);
  if (found == scan.files.end()) return {};
  if (found->second.type == S_IFREG && scan.mount_points.contains(root)) return "the file is a mount point";
  if (found->second.type != S_IFLNK) return {};
  const std::string target = resolved(root);
  for (const auto& other : roots)
    if (const auto it = scan.files.find(other);
        it != scan.files.end() && it->second.type != S_IFLNK && is_within(target, resolved(other)))
      return {};
  return fmt::format("the path is a symbolic link to {}; checkpoint that target as well",
                     read_link(root).value_or(target));
}

}  // namespace

Paths ResourceFiles::allowed(Paths paths) const {
  const Paths own = {resolved(saved_files_dir(state_dir_)), resolved(file_records_dir(state_dir_)),
                     resolved(tls_dir_)};
  std::erase_if(paths, [&](const std::string& path) {
    const std::string real = resolved(path);
    return std::any_of(own.begin(), own.end(), [&](const auto& directory) {
      return is_within(directory, real) || is_within(real, directory);
    });
  });
  return paths;
}

std::string ResourceFiles::record_path() const {
  return file_records_dir(state_dir_) + "/" + stable_id(resource_);
}

Status ResourceFiles::load_record() {
  if (record_) return {};
  const auto bytes = read_file(record_path());
  if (!bytes && bytes.error().code != ErrorCode::not_found) return fail(bytes.error());
  // An empty record is safe: the next restore then copies each file that it replaces.
  if (!record_.emplace().ParseFromString(bytes.value_or(""))) record_->Clear();
  return {};
}

Status ResourceFiles::save_record() {
  const std::string directory = file_records_dir(state_dir_);
  if (mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return file_error("create", directory);
  return replace_file(record_path(), record_->SerializeAsString(), 0600);
}

Status ResourceFiles::note_mounts(const Paths& roots, const FileScan& scan) {
  for (const auto& root : roots) {
    if (!covered_.contains(root)) continue;
    for (const auto& point : scan.mount_points)
      if (is_within(point, root)) mounts_[root].insert(point);
    for (std::filesystem::path above = resolved(std::filesystem::path(root).parent_path());
         above.has_relative_path(); above = above.parent_path()) {
      HOLDFAST_TRY(const bool mounted, is_mount_point(above));
      if (mounted) mounts_[root].insert(above);
    }
  }
  return {};
}

Paths ResourceFiles::unmounted(const Paths& roots) const {
  Paths lost;
  for (const auto& root : roots)
    if (const auto needed = mounts_.find(root);
        needed != mounts_.end() &&
        !std::all_of(needed->second.begin(), needed->second.end(),
                     [](const auto& point) { return is_mount_point(point).value_or(false); }))
      lost.push_back(root);
  return lost;
}

Result<std::string> ResourceFiles::restore(const std::string& archive, const std::string& version,
                                           uint64_t lineage, const Paths& paths) {
  RETURN_IF_ERROR(load_record());
  const Paths roots = allowed(paths);
  Paths kept_acls;
  RestoreOptions options{state_dir_, resource_, {}, {}, [&](const auto& path) { kept_acls.push_back(path); }};
  if (lineage != 0 && record_->lineage() == lineage) options.stored = to_map(record_->stored());
  if (record_->unstored_base() == version)
    options.keep = {{record_->unstored_roots().begin(), record_->unstored_roots().end()},
                    to_map(record_->unstored_stamps())};
  HOLDFAST_TRY(std::string remark, restore_files(archive, roots, options));
  if (!options.keep.roots.empty()) remark += "Kept the changes that were not stored at the last stop. ";
  if (!kept_acls.empty())
    remark += fmt::format(
        "Kept the local ACL of {}{}, because the stored version lacks ids of 2^31 or more. "
        "Check for outdated entries with 'getfacl -n'. ",
        kept_acls.front(), kept_acls.size() > 1 ? " and other files" : "");
  if (const Status recorded = stored(archive, lineage); !recorded) remark += recorded.error().text();
  covered_ = {roots.begin(), roots.end()};
  // Parent directories and user ids differ between nodes. Such a difference must not become a new version.
  previous_ = archive;
  if (options.keep.roots.empty() && kept_acls.empty())
    if (auto local = pack_files(roots);
        local && digests_of(local->data).value_or(FileDigests{}) == to_map(record_->stored()))
      previous_ = std::move(local->data);
  mounts_.clear();
  HOLDFAST_TRY(const FileScan scan, scan_files(roots));
  RETURN_IF_ERROR(note_mounts(roots, scan));
  return remark;
}

Status ResourceFiles::started(const Paths& covered) {
  covered_ = {covered.begin(), covered.end()};
  stopped_ = {};
  RETURN_IF_ERROR(load_record());
  if (record_->unstored_roots().empty()) return {};
  // If the node fails from now on, the files may be half written, and the next start must restore the
  // version.
  record_->clear_unstored_roots();
  record_->clear_unstored_stamps();
  return save_record();
}

Result<Capture> ResourceFiles::capture(const Paths& paths) {
  Capture out;
  unusable_.clear();
  const auto add_problem = [&](const std::string& path, const std::string& cause) {
    if (cause.empty()) return;
    append_item(out.problem, ". ", core::unusable_path(path) + cause);
    unusable_.push_back(path);
  };
  const Paths roots = allowed(paths), lost = unmounted(roots), readable = without(roots, lost);
  for (const auto& path : without(paths, roots))
    add_problem(path, "the path overlaps Holdfast's own keys or state");
  for (const auto& root : lost) add_problem(root, "the file system is no longer mounted");
  if (!lost.empty() && previous_.empty()) return fail(ErrorCode::not_found, out.problem);
  for (const auto& root : readable)
    if (const auto at = locate(root); !at && at.error().code != ErrorCode::not_found) {
      unusable_ = {root};
      return fail(at.error().code, core::unusable_path(root) + at.error().text());
    }
  HOLDFAST_TRY(FileArchive packed, pack_files(readable, lost, previous_));
  if (unmounted(roots) != lost)
    return fail(ErrorCode::busy,
                "a file system was mounted or unmounted while the checkpointed files were read. Holdfast "
                "reads them again");
  for (const auto& root : readable) {
    if (packed.scan.files.contains(root)) covered_.insert(root);
    add_problem(root, layout_problem(root, readable, packed.scan));
  }
  RETURN_IF_ERROR(note_mounts(readable, packed.scan));
  for (const auto& path : covered_)
    if (is_within_any(path, roots)) out.covered.push_back(path);
  if (lost.empty()) previous_ = packed.data;
  out.archive = std::move(packed.data);
  out.files = packed.files;
  return out;
}

Status ResourceFiles::stopped(const Paths& paths) {
  const Paths roots = without(allowed(paths), unmounted(paths));
  std::string().swap(previous_);
  mounts_.clear();
  stopped_ = {};
  HOLDFAST_TRY(const FileScan scan, scan_files(roots));
  stopped_.roots = roots;
  for (const auto& [path, stamp] : scan.files) {
    stopped_.stamps[path] = stamp.text();
  }
  return {};
}

Status ResourceFiles::stored(const std::string& archive, uint64_t lineage) {
  RETURN_IF_ERROR(load_record());
  HOLDFAST_TRY(const FileDigests digests, digests_of(archive));
  if (digests == to_map(record_->stored()) && lineage == record_->lineage()) return {};
  record_->set_lineage(lineage);
  *record_->mutable_stored() = to_facts(digests);
  return save_record();
}

Status ResourceFiles::not_stored(const std::string& version) {
  RETURN_IF_ERROR(load_record());
  record_->set_unstored_base(version);
  *record_->mutable_unstored_roots() = {stopped_.roots.begin(), stopped_.roots.end()};
  *record_->mutable_unstored_stamps() = to_facts(stopped_.stamps);
  // The record must not survive a power cut that the files do not survive.
  HOLDFAST_TRY(const FileScan scan, scan_files(stopped_.roots));
  Paths files;
  for (const auto& [path, stamp] : scan.files)
    if (stamp.type != S_IFLNK) files.push_back(path);
  RETURN_IF_ERROR(sync_files(files));
  return save_record();
}

}  // namespace holdfast
