#include "base/io/fingerprint.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>

#include "base/crc32c.h"
#include "base/io/read_file.h"
#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"

namespace holdfast {
namespace {

constexpr size_t file_bytes_max = 64 << 10, fingerprint_bytes_max = 3000, link_bytes_max = 600;
constexpr const char* elsewhere = "mounted";
constexpr size_t config_files_max = 200;
// Every user can read a fingerprint. Twelve bits show a difference, but cannot confirm a guessed password.
constexpr uint32_t private_checksums = 4096;

// A secret is often protected only by its directory.
bool all_may_reach(int file) {
  std::error_code error;
  auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), error);
  for (struct stat folder{}; path.has_relative_path();) {
    path = path.parent_path();
    if (stat(path.c_str(), &folder) != 0 || (folder.st_mode & S_IXOTH) == 0) return false;
  }
  return !error;
}

// Returns an empty string for a missing file or one outside the installed system. It enters no mount, which
// could hang. Only a lookup `from_root` follows an absolute link, but it fails if /usr is a mount.
std::string checksum_of(const std::string& path, bool include_private = false, bool from_root = false) {
  const std::string top = path.substr(0, 5);
  if (top != "/etc/" && top != "/usr/") return {};
  const int folder = open(top.c_str(), O_PATH | O_CLOEXEC);
  open_how how{.flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK, .mode = 0, .resolve = RESOLVE_NO_XDEV};
  const auto file = static_cast<int>(
      syscall(__NR_openat2, folder, path.c_str() + (from_root ? 0 : top.size()), &how, sizeof how));
  const int error = errno;
  close(folder);
  if (file < 0) return error == ENOENT ? "" : elsewhere;
  struct stat about {};
  std::string text(file_bytes_max, 0);
  const bool open_to_all = fstat(file, &about) == 0 && (about.st_mode & S_IROTH) != 0 && all_may_reach(file);
  const ssize_t size = open_to_all || include_private ? read(file, text.data(), text.size()) : -1;
  close(file);
  if (size < 0) return "private";
  const uint32_t checksum = crc32c(text.data(), static_cast<size_t>(size));
  return std::to_string(open_to_all ? checksum : checksum % private_checksums);
}

std::map<std::string, std::string> checksums_in(const std::string& fingerprint, char separator = ':') {
  std::map<std::string, std::string> out;
  std::istringstream items(fingerprint);
  for (std::string item; items >> item;)
    if (const size_t end = item.find_first_of(":="); end != std::string::npos && item[end] == separator)
      out[item.substr(end + 1)] = item.substr(0, end);
  return out;
}

bool is_leftover_copy(const std::string& path) {
  const std::string suffix = std::filesystem::path(path).extension();
  return path.ends_with('~') || suffix.starts_with(".dpkg-") || suffix.starts_with(".ucf-") ||
         suffix == ".swp" || suffix == ".rpmnew" || suffix == ".rpmsave";
}

}  // namespace

std::string fingerprint_of_public_files(const std::vector<std::string>& paths) {
  std::string out;
  for (const auto& path : paths)
    if (const std::string checksum = checksum_of(path);
        !checksum.empty() && out.size() < fingerprint_bytes_max)
      append_item(out, " ", checksum + ":" + path);
  return to_utf8(out);
}

Result<std::string> fingerprint_of_files(std::vector<std::string> paths) {
  std::string out, rest, links;
  for (size_t i = 0; i < paths.size(); ++i) {
    std::string path = paths[i];
    if (!path.starts_with("/etc/") && !path.starts_with("/usr/"))
      return fail(ErrorCode::invalid_argument,
                  "Cannot compare " + path + ": ConfigFiles must be below /etc or /usr");
    if (i >= config_files_max)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot compare more than {} ConfigFiles", config_files_max));
    const std::string checksum = checksum_of(path, true);
    if (checksum.empty()) continue;
    if (checksum != elsewhere) {
      const auto entries = entries_of(path);
      for (const auto& entry : std::set<std::string>(entries.begin(), entries.end())) paths.push_back(entry);
    }
    // Releases up to 0.4.0 do not read a file behind an absolute link, and ignore an item without a colon.
    if (checksum == elsewhere && path.find_first_of(": \t\n") == std::string::npos &&
        links.size() + path.size() < link_bytes_max)
      if (const std::string target = checksum_of(path, true, true); !target.empty() && target != elsewhere)
        links += fmt::format(" {}={}", target, path);
    std::ranges::replace_if(
        path, [](unsigned char c) { return c <= ' '; }, '?');
    append_item(out.size() < fingerprint_bytes_max ? out : rest, " ", checksum + ":" + path);
  }
  if (!rest.empty()) out += fmt::format(" {}:ConfigFiles", crc32c(rest.data(), rest.size()));
  return to_utf8(out + links);
}

std::string fingerprint_difference(const std::string& owners, const std::string& here,
                                   const std::string& except) {
  constexpr size_t named_max = 3;
  std::vector<std::string> found;
  const auto add = [&](const std::string& path, std::string text) {
    if (path != except && path != "/usr" + except && !is_leftover_copy(path))
      found.push_back(std::move(text));
  };
  auto own = checksums_in(here);
  for (const auto& [path, checksum] : checksums_in(owners)) {
    const auto same = own.extract(path);
    if (checksum == elsewhere) continue;
    if (!same)
      add(path, fmt::format("the owner has {}, and this node does not", path));
    else if (same.mapped() != checksum)
      add(path, fmt::format("{} differs from the owner's", path));
  }
  for (const auto& [path, checksum] : own)
    add(path, fmt::format("this node has {}, and the owner does not", path));
  const auto own_links = checksums_in(here, '=');
  for (const auto& [path, checksum] : checksums_in(owners, '='))
    if (const auto same = own_links.find(path); same != own_links.end() && same->second != checksum)
      add(path, fmt::format("{} differs from the owner's", path));
  if (found.size() > named_max) {
    found[named_max - 1] = fmt::format("{} more files differ", found.size() - named_max + 1);
    found.resize(named_max);
  }
  return join(found, "; ");
}

std::string config_files_problem(const std::string& owners, const std::string& here,
                                 const std::string& group) {
  const std::string difference = owners.empty() ? "" : fingerprint_difference(owners, here);
  return difference.empty() ? ""
                            : fmt::format("{} (Copy the owner's files with: holdfast group copy-config {})",
                                          difference, shell_word(group));
}

}  // namespace holdfast
