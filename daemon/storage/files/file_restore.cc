#include "storage/files/file_restore.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "base/assert.h"
#include "base/io/file_io.h"
#include "storage/files/entry_writer.h"
#include "storage/files/file_flags.h"
#include "storage/files/safe_paths.h"
#include "storage/files/saved_files.h"

namespace holdfast {
namespace {

class Digest {
 public:
  explicit Digest(mode_t type) {
    const bool started = context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
    HOLDFAST_ASSERT(started);
    add(type == S_IFLNK ? "l" : "f");
  }
  Digest& add(std::string_view piece) {
    EVP_DigestUpdate(context_.get(), piece.data(), piece.size());
    return *this;
  }
  std::string finish() {
    std::string bytes(32, '\0');
    EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(bytes.data()), nullptr);
    return bytes;
  }

 private:
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

std::string digest_of_entry(archive_entry* entry, std::string_view content) {
  const char* target = archive_entry_symlink(entry);
  return Digest(archive_entry_filetype(entry)).add(target ? target : content).finish();
}

Result<std::string> digest_of_file(const std::string& path, mode_t type) {
  Digest digest(type);
  if (type == S_IFLNK)
    return read_link(path).transform([&](const std::string& target) { return digest.add(target).finish(); });
  RETURN_IF_ERROR(read_pieces(path, [&](std::string_view piece) {
    digest.add(piece);
    return Status{};
  }));
  return digest.finish();
}

// The name has a fixed length, and the next attempt finds it again.
std::string staged_name(const std::filesystem::path& path) {
  std::string name = staged_prefix;
  for (const char byte : Digest(S_IFREG).add(path.filename().native()).finish())
    name += "0123456789abcdef"[byte & 15];
  return path.parent_path() / name;
}

int flags_of_entry(archive_entry* entry) {
  unsigned long set = 0, clear = 0;
  archive_entry_fflags(entry, &set, &clear);
  return static_cast<int>(set);
}

class Restorer {
 public:
  Restorer(const std::vector<std::string>& paths, const RestoreOptions& options)
      : paths_(paths), options_(options) {}
  // Frees the space of a failed restore. The next restore removes any staged file that is still left.
  ~Restorer() {
    for (const auto& path : staged_)
      if (const auto at = locate(path)) unlink(staged_name(at->path()).c_str());
  }
  Restorer(const Restorer&) = delete;
  Restorer& operator=(const Restorer&) = delete;

  Result<std::string> run(const std::string& archive) {
    HOLDFAST_TRY(found_, scan_files(paths_));
    RETURN_IF_ERROR(visit_archive(archive, [this](archive_entry* entry, const std::string& content) {
      return plan_entry(entry, content);
    }));
    RETURN_IF_ERROR(plan_removals());
    for (const auto& path : found_.staged) RETURN_IF_ERROR(remove_path(path));
    RETURN_IF_ERROR(prepare_directories());
    RETURN_IF_ERROR(visit_archive(
        archive, [this](archive_entry* entry, const std::string& content) { return stage(entry, content); }));
    RETURN_IF_ERROR(sync_files(unsynced_));
    RETURN_IF_ERROR(save(only_copies_));
    RETURN_IF_ERROR(commit());
    return remark_ + writer_.remark();
  }

 private:
  bool is_kept(const std::string& path) const {
    if (!is_within_any(path, options_.keep.roots)) return false;
    const auto then = options_.keep.stamps.find(path);
    const auto now = found_.files.find(path);
    return (then == options_.keep.stamps.end() ? "" : then->second) ==
           (now == found_.files.end() ? "" : now->second.text());
  }

  mode_t type_found(const std::string& path) const {
    const auto found = found_.files.find(path);
    return found == found_.files.end() ? 0 : found->second.type;
  }

  // Returns whether the local file has the digest `wanted`. If not, notes whether the file needs a copy.
  Result<bool> compare_content(const std::string& path, const std::string& wanted) {
    const mode_t type = type_found(path);
    if (type == 0 || type == S_IFDIR) return false;
    HOLDFAST_TRY(const std::string digest, digest_of_file(path, type));
    if (digest == wanted) return true;
    const auto stored = options_.stored.find(path);
    if (stored == options_.stored.end() || stored->second != digest)
      only_copies_[path] = found_.files.at(path);
    return false;
  }

  bool has_metadata_of(archive_entry* entry) {
    const auto local = disk_.read(entry_path(entry));
    if (!local) return false;  // The restore replaces unreadable metadata.
    narrow_acl_ids(local->get());
    const ArchivedFile found = describe_entry(local->get()), wanted = describe_entry(entry);
    const auto facts = [](archive_entry* e, const ArchivedFile& f) {
      const char* flags = archive_entry_fflags_text(e);  // only the flags that an archive can hold
      return std::tuple(f.mode, f.owner, f.group, f.modified_unix, archive_entry_mtime_nsec(e), f.access,
                        f.attributes, std::string(flags ? flags : ""));
    };
    if (facts(local->get(), found) != facts(entry, wanted)) return false;
    if (!wanted.exact_acls.empty()) return found.exact_acls == wanted.exact_acls;
    // The inexact ACL of an older archive must not replace the local ACL from which it was captured.
    if (!found.exact_acls.empty() && options_.on_kept_acl) options_.on_kept_acl(found.path);
    return true;
  }

  Status plan_entry(archive_entry* entry, const std::string& content) {
    const std::string path = entry_path(entry);
    const mode_t type = archive_entry_filetype(entry);
    if (type == S_IFDIR && (path.ends_with(parent_suffix) || !is_within_any(path, paths_))) {
      parents_[path.ends_with(parent_suffix) ? path : path + parent_suffix].reset(archive_entry_clone(entry));
      return {};
    }
    // The configuration decides where files are written, not the archive.
    if (!is_within_any(path, paths_) || std::filesystem::path(path).lexically_normal().string() != path)
      return {};
    if (type != S_IFREG && type != S_IFDIR && type != S_IFLNK)
      return fail(ErrorCode::corrupt, fmt::format("Cannot restore {}: unsupported file type", path));
    wanted_[path] = type;
    if (is_kept(path)) return {};
    HOLDFAST_TRY(bool same, compare_content(path, type == S_IFDIR ? "" : digest_of_entry(entry, content)));
    if (same || (type == S_IFDIR && type_found(path) == S_IFDIR && flags_of_entry(entry) == 0))
      same = has_metadata_of(entry);
    if (!same) changes_[path].reset(archive_entry_clone(entry));
    return {};
  }

  Status plan_removals() {
    auto foreign_mounts = found_.mount_points;
    std::erase_if(foreign_mounts, [&](const std::string& path) { return wanted_.contains(path); });
    for (const auto& [path, stamp] : found_.files) {
      const auto wanted = wanted_.find(path);
      const bool stays = wanted != wanted_.end() && (stamp.type != S_IFDIR || wanted->second == S_IFDIR);
      if (stays || is_kept(path) || is_within_any(path, foreign_mounts)) continue;
      RETURN_IF_ERROR(compare_content(path, ""));
      removals_.push_back(path);
    }
    return {};
  }

  Status save(const std::map<std::string, FileStamp>& files) {
    if (files.empty()) return {};
    HOLDFAST_TRY(const std::string copy, save_files(options_.state_dir, options_.resource, files));
    remark_ += fmt::format("Saved {}{} with local changes in {}. ", files.size(),
                           files.size() == 1 ? " file" : " files", copy);
    return {};
  }

  // Locates a file that is about to be replaced or removed. Fails if the file was written after the scan.
  Result<Location> locate_for_change(const std::string& path) {
    HOLDFAST_TRY(Location at, locate(path, [this](const Location& missing, const std::string& parent) {
                   return create_parent(missing, parent);
                 }));
    if (type_found(path) != S_IFDIR && !found_.staged.contains(path)) {
      HOLDFAST_TRY(auto now, scan_files({path}));
      const auto content = [](const FileStamp& s) { return std::tuple(s.inode, s.size, s.modified_ns); };
      if (!now.files.empty() &&
          (type_found(path) == 0 || content(now.files[path]) != content(found_.files.at(path))))
        return fail(ErrorCode::busy, fmt::format("Cannot restore {}: another process is changing it", path),
                    0, "Stop that process, and start the resource again");
    }
    unlock_file(at.path());
    directory_changed(path);
    return at;
  }

  void directory_changed(const std::filesystem::path& child) {
    changed_directories_.insert(child.parent_path() / ".");
  }

  // A directory stays if it still contains a socket, an old copy, a kept file or a mount.
  Status remove_path(const std::string& path) {
    HOLDFAST_TRY(const Location at, locate_for_change(path));
    if (std::remove(at.path().c_str()) != 0)
      return errno == ENOTEMPTY ? Status{} : file_error("remove", path);
    changed_directories_.erase(path + "/.");
    return {};
  }

  // The directory appears with its owner and mode, because a later restore would not correct a parent.
  Status create_directory(const Location& at, const std::string& path, archive_entry* entry) {
    const std::string staged = staged_name(at.path());
    RETURN_IF_ERROR(remove_tree(staged));
    RETURN_IF_ERROR(writer_.create(staged, entry, {}));
    if (rename(staged.c_str(), at.path().c_str()) != 0) return file_error("create", path);
    directory_changed(path);
    return {};
  }

  Status create_parent(const Location& at, const std::string& path) {
    ArchiveEntry& entry = parents_[path + parent_suffix];
    if (!entry) {
      entry.reset(archive_entry_new());
      archive_entry_copy_pathname(entry.get(), path.c_str());
      archive_entry_set_mode(entry.get(), S_IFDIR | 0755);
    }
    return create_directory(at, path, entry.get());
  }

  Status prepare_directories() {
    for (const auto& [path, entry] : changes_) {
      if (wanted_.at(path) != S_IFDIR) continue;
      if (only_copies_.erase(path) != 0) RETURN_IF_ERROR(save({*found_.files.find(path)}));
      if (type_found(path) != 0 && type_found(path) != S_IFDIR) RETURN_IF_ERROR(remove_path(path));
      HOLDFAST_TRY(const Location at, locate_for_change(path));
      RETURN_IF_ERROR(type_found(path) == S_IFDIR ? writer_.apply_metadata(at.path(), entry.get())
                                                  : create_directory(at, path, entry.get()));
    }
    return {};
  }

  Status stage(archive_entry* entry, const std::string& content) {
    const std::string path = entry_path(entry);
    if (!changes_.contains(path) || wanted_.at(path) == S_IFDIR) return {};
    HOLDFAST_TRY(const Location at, locate_for_change(path));
    // The error of remove_tree() names only a path in /proc.
    if (const Status removed = remove_tree(staged_name(at.path())); !removed)
      return fail(removed.error().code, "Cannot replace " + path, removed.error().os_errno);
    staged_.insert(path);
    if (wanted_.at(path) == S_IFREG) unsynced_.push_back(staged_name(path));
    return writer_.create(staged_name(at.path()), entry, content);
  }

  Status commit() {
    for (auto path = removals_.rbegin(); path != removals_.rend(); ++path)
      RETURN_IF_ERROR(remove_path(*path));
    for (auto path = staged_.begin(); path != staged_.end(); path = staged_.erase(path)) {
      HOLDFAST_TRY(const Location at, locate_for_change(*path));
      if (rename(staged_name(at.path()).c_str(), at.path().c_str()) != 0) return file_error("replace", *path);
    }
    for (const auto& [path, entry] : changes_) {
      if (flags_of_entry(entry.get()) == 0) continue;
      HOLDFAST_TRY(const Location at, locate(path));
      set_flags_of_file(at.path(), flags_of_entry(entry.get()));
    }
    return sync_files({changed_directories_.begin(), changed_directories_.end()});
  }

  const std::vector<std::string>& paths_;
  const RestoreOptions& options_;
  DiskEntries disk_;
  EntryWriter writer_;
  // The plan.
  FileScan found_;
  std::map<std::string, mode_t> wanted_;  // the type of each path in the archive
  std::map<std::string, ArchiveEntry> parents_, changes_;
  std::vector<std::string> removals_;
  std::map<std::string, FileStamp> only_copies_;
  // The progress.
  std::set<std::string> staged_, changed_directories_;
  std::vector<std::string> unsynced_;
  std::string remark_;
};

}  // namespace

Result<FileDigests> digests_of(const std::string& archive) {
  FileDigests digests;
  RETURN_IF_ERROR(visit_archive(archive, [&](archive_entry* entry, const std::string& content) {
    if (archive_entry_filetype(entry) != AE_IFDIR)
      digests[entry_path(entry)] = digest_of_entry(entry, content);
    return Status{};
  }));
  return digests;
}

Result<std::string> restore_files(const std::string& archive, const std::vector<std::string>& paths,
                                  const RestoreOptions& options) {
  return Restorer(paths, options).run(archive);
}

}  // namespace holdfast
