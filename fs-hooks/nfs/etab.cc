#include "fs-hooks/nfs/etab.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/io/read_file.h"
#include "base/stable_id.h"
#include "base/time/clock.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {
namespace {

namespace files = std::filesystem;

constexpr const char* table = "/var/lib/nfs/etab";
constexpr const char* table_lock = "/var/lib/nfs/.etab.lock";  // that of nfs-utils
constexpr const char* folder = "/etc/exports.d";
// In memory: links that lead there export nothing after a boot.
constexpr const char* targets = "/run/holdfast/exports";
constexpr const char* prefix = "holdfast-";
constexpr const char* suffix = ".exports";

// A reader sees the old file or the new one.
Status replace(const std::string& path, const std::string& text) {
  const std::string fresh = path + ".new";
  std::ofstream file(fresh, std::ios::trunc);
  file << text << std::flush;
  if (file && rename(fresh.c_str(), path.c_str()) == 0) return {};
  const int error = errno;
  unlink(fresh.c_str());
  return fail(ErrorCode::io, fmt::format("Cannot write {}", path), error);
}

Status replace_link(const std::string& path, const std::string& target) {
  const std::string fresh = path + ".new";
  unlink(fresh.c_str());
  if (symlink(target.c_str(), fresh.c_str()) == 0 && rename(fresh.c_str(), path.c_str()) == 0) return {};
  const int error = errno;
  unlink(fresh.c_str());
  return fail(ErrorCode::io, fmt::format("Cannot create the link {}", path), error);
}

// Of everybody who changes the table, for as long as it lives: other programs, and other threads of this one.
class Lock {
 public:
  explicit Lock(Duration limit) : fd_(open(table_lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
    struct flock whole {};
    whole.l_type = F_WRLCK;
    whole.l_whence = SEEK_SET;
    for (const Instant until = uptime_now() + limit; fd_ >= 0 && !held_; usleep(5000)) {
      held_ = fcntl(fd_, F_OFD_SETLK, &whole) == 0;
      if (uptime_now() >= until) break;
    }
  }
  ~Lock() {
    if (fd_ >= 0) close(fd_);
  }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  bool held() const { return held_; }

 private:
  int fd_;
  bool held_ = false;
};

std::string name_of(const Export& exported) {
  return prefix + stable_id(exported.client + ":" + exported.path) + suffix;
}
std::string link_of(const Export& exported) {
  return std::string(folder) + "/" + name_of(exported);
}
std::string target_of(const Export& exported) {
  return std::string(targets) + "/" + name_of(exported);
}

std::vector<std::string> kept_files(const std::string& in) {
  std::vector<std::string> out;
  std::error_code error;
  for (files::directory_iterator at(in, error), end; !error && at != end; at.increment(error))
    if (const std::string name = at->path().filename(); name.starts_with(prefix) && name.ends_with(suffix))
      out.push_back(at->path());
  return out;
}

// A link leads to memory. The time of a file is for those of an earlier release, which keeps the text itself
// in /etc, where it outlives a power cut.
bool is_of_this_boot(const std::string& path) {
  std::error_code ignored;
  if (files::is_symlink(path, ignored)) return files::exists(path, ignored);
  struct stat file {};
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return stat(path.c_str(), &file) == 0 &&
         file.st_mtim.tv_sec >= now.tv_sec - uptime_now().ns / 1'000'000'000;
}

// As exports(5) reads a path.
std::string escaped(const std::string& path) {
  std::string out;
  for (const char c : path) {
    const std::string octal = fmt::format("\\{:03o}", static_cast<unsigned char>(c));
    out +=
        c <= ' ' || std::string_view("\\#\"()").find(c) != std::string_view::npos ? octal : std::string(1, c);
  }
  return out;
}

}  // namespace

std::vector<Export> parse_exports(const std::string& text) {
  std::vector<Export> out;
  for (auto& line : split(text, '\n')) {
    std::istringstream fields(line);
    std::string path, client;
    // "#" begins the heading, and what is no longer valid.
    if (!(fields >> path >> client) || path.starts_with("#")) continue;
    out.push_back({unescape(path), unescape(client.substr(0, client.find('(')))});
  }
  return out;
}

std::vector<Export> exported_now() {
  return parse_exports(export_table());
}

std::string export_table() {
  return read_file(table).value_or("");
}

Status keep_exported(const Export& exported, const std::string& options, const std::string& mounted) {
  // Options know no escapes.
  if (escaped(mounted) != mounted || mounted.find(',') != std::string::npos) return {};
  std::error_code error;
  for (const char* made : {folder, targets}) files::create_directories(made, error);
  RETURN_IF_ERROR(replace(
      target_of(exported),
      fmt::format("# While this node has it; made by Holdfast.\n{} {}({}{})\n", escaped(exported.path),
                  exported.client, options, mounted.empty() ? "" : ",mp=" + mounted)));
  return replace_link(link_of(exported), target_of(exported));
}

std::vector<Export> exports_of(const std::string& path, const std::vector<std::string>& foreign_clients) {
  auto out = exported_now();
  for (const auto& client : foreign_clients) std::erase(out, Export{path, client});
  for (const auto& file : kept_files(targets))
    for (auto& exported : parse_exports(read_file(file).value_or("")))
      if (!is_in(exported, out)) out.push_back(std::move(exported));
  std::erase_if(out, [&](const Export& exported) { return exported.path != path; });
  return out;
}

Result<bool> withdraw_those_of_earlier_boots(Duration limit) {
  bool found = false;
  for (const auto& file : kept_files(folder)) {
    if (is_of_this_boot(file)) continue;
    for (const auto& exported : parse_exports(read_file(file).value_or(""))) {
      RETURN_IF_ERROR(withdraw(exported, limit));
      found = true;
    }
    unlink(file.c_str());
  }
  return found;
}

Status withdraw(const Export& exported, Duration limit) {
  for (const auto& file : {link_of(exported), target_of(exported)}) unlink(file.c_str());
  const Lock lock(limit);
  if (!lock.held())
    return fail(ErrorCode::busy, "Cannot remove the export: the table of NFS exports is locked", 0,
                fmt::format("Find the process with: fuser {}", std::string(table_lock)));
  const auto text = read_file(table);
  if (!text && text.error().code != ErrorCode::not_found) return fail(text.error());
  std::string left;
  bool found = false;
  for (auto& line : split(text.value_or(""), '\n')) {
    const auto read = parse_exports(line);
    const bool meant = !read.empty() && read.front() == exported;
    found |= meant;
    if (!meant) left += line + "\n";
  }
  return found ? replace(table, left) : Status{};
}

}  // namespace holdfast::fs
