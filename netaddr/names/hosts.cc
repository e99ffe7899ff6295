#include "netaddr/names/hosts.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <set>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/system/selinux.h"

namespace holdfast::names {
namespace {

// Several names may come at once, from several monitors.
class Lock {
 public:
  explicit Lock(const std::string& path) : fd_(open(path.c_str(), O_RDONLY | O_CLOEXEC)) {
    if (fd_ >= 0) flock(fd_, LOCK_EX);
  }
  ~Lock() {
    if (fd_ >= 0) close(fd_);
  }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  bool held() const { return fd_ >= 0; }

 private:
  int fd_;
};

Status replace(const std::string& path, const std::string& text) {
  struct stat now {};
  if (stat(path.c_str(), &now) != 0) return fail(ErrorCode::io, fmt::format("Cannot access {}", path), errno);
  std::string fresh = path + ".XXXXXX";
  const int fd = mkostemp(fresh.data(), O_CLOEXEC);
  if (fd < 0)
    return fail(ErrorCode::io, fmt::format("Cannot create a temporary file beside {}", path), errno);
  const bool written = write_all(fd, text, path) && copy_selinux_label(path, fd) &&
                       fchmod(fd, now.st_mode & 07777) == 0 && fchown(fd, now.st_uid, now.st_gid) == 0 &&
                       fsync(fd) == 0;
  const bool done = written && rename(fresh.c_str(), path.c_str()) == 0;
  const int why = errno;
  close(fd);
  if (done) return sync_parent(path);
  unlink(fresh.c_str());
  return fail(ErrorCode::io, fmt::format("Cannot write {}", path), why);
}

constexpr char mark_of[] = "  # holdfast: ";

std::set<std::string> owners_in(const std::string& hosts) {
  std::set<std::string> out;
  for (auto& line : split(hosts, '\n'))
    if (const size_t at = line.rfind(mark_of); at != std::string::npos)
      out.insert(line.substr(at + sizeof mark_of - 1));
  return out;
}

Status change(const std::string& path, const std::function<std::string(const std::string&)>& edited) {
  // The folder, since the file is replaced.
  const Lock lock(path.substr(0, path.rfind('/') + 1));
  if (!lock.held()) return fail(ErrorCode::io, fmt::format("Cannot open the directory of {}", path), errno);
  HOLDFAST_TRY(const auto text, read_file(path));
  const std::string wanted = edited(text);
  return wanted == text ? Status{} : replace(path, wanted);
}

}  // namespace

std::string with_entries(const std::string& hosts, const std::string& owner, const Records& records) {
  const std::string mark = mark_of + owner;
  std::string out;
  for (auto& line : split(hosts, '\n'))
    if (!line.ends_with(mark)) out += line + "\n";
  for (const auto& address : records.addresses)
    out += address.to_string() + " " + records.name + " " + records.name.substr(0, records.name.find('.')) +
           mark + "\n";
  return out;
}

Status put_into_hosts(const std::string& path, const std::string& owner, const Records& records) {
  return change(path, [&](const std::string& text) { return with_entries(text, owner, records); });
}

Status correct_hosts(const std::string& path, const RecordsOf& now) {
  return change(path, [&](std::string text) {
    for (const auto& owner : owners_in(text))
      if (const auto records = now(owner)) text = with_entries(text, owner, *records);
    return text;
  });
}

Status remember_hosts_files(const std::string& list, std::set<std::string>* files) {
  const auto before = read_file(list);
  if (!before && before.error().code != ErrorCode::not_found) return fail(before.error());
  for (auto& file : split(before.value_or(""), '\0'))
    if (!file.empty()) files->insert(std::move(file));
  std::string after;
  for (const auto& file : *files)
    if (file != "/etc/hosts") after += file + '\0';
  return after == before.value_or("") ? Status() : replace_file(list, after, 0600);
}

}  // namespace holdfast::names
