#include "monitor/cleanup/sweep_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/io/read_file.h"

namespace holdfast::monitor {
namespace {

// A signal can interrupt a write only between pages, and no page is smaller than this.
constexpr size_t page = 4096;
constexpr std::string_view ending = "]}\n";

std::string boot_id() {
  return trim(read_file("/proc/sys/kernel/random/boot_id").value_or(""));
}

void add_member(std::string& object, const char* name, const std::string& value) {
  object.append(object.back() == '{' ? "\"" : ",\"").append(name).append("\":");
  const auto plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::all_of(value.begin(), value.end(), plain))
    object.append(1, '"').append(value).append(1, '"');
  else
    object += nlohmann::json(value).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string line_of(const LedgerEntry& entry, bool first) {
  std::string text = first ? " {" : ",{";
  add_member(text, "resource", entry.resource);
  add_member(text, "kind", entry.kind);
  add_member(text, "key", entry.key);
  add_member(text, "detail", entry.detail);
  if (!entry.left.empty()) add_member(text, "left", entry.left);
  return text + "}\n";
}

std::string name_of(const LedgerEntry& entry) {
  return entry.resource + '\0' + entry.kind + '\0' + entry.key;
}

bool in_one_page(size_t at, size_t bytes) {
  return at % page + bytes <= page;
}

bool write_at(int fd, size_t at, const std::string& text) {
  return pwrite(fd, text.data(), text.size(), static_cast<off_t>(at)) == std::ssize(text);
}

}  // namespace

Result<std::vector<LedgerEntry>> read_ledger(const std::string& path) {
  const auto text = read_file(path);
  if (!text && text.error().code == ErrorCode::not_found) return std::vector<LedgerEntry>{};
  if (!text) return fail(text.error());
  auto json = nlohmann::json::parse(*text, nullptr, false);
  auto damaged = [&] {
    return fail(ErrorCode::corrupt, fmt::format("Cannot read the cleanup record {}: the file is damaged. "
                                                "Stop its resources by hand, and delete the file",
                                                path));
  };
  if (!json.is_object() || !json.contains("boot_id") || !json["boot_id"].is_string() ||
      !json.contains("entries") || !json["entries"].is_array())
    return damaged();
  std::vector<LedgerEntry> out;
  if (json["boot_id"] != boot_id()) return out;
  for (const auto& item : json["entries"]) {
    LedgerEntry entry;
    for (auto [name, field] : {std::pair{"resource", &entry.resource}, std::pair{"kind", &entry.kind},
                               std::pair{"key", &entry.key}, std::pair{"detail", &entry.detail}}) {
      if (!item.is_object() || !item.contains(name) || !item[name].is_string()) return damaged();
      *field = item[name].get<std::string>();
    }
    if (item.contains("left") && item["left"].is_string()) entry.left = item["left"].get<std::string>();
    out.push_back(std::move(entry));
  }
  return out;
}

Status SweepFile::operator()(const std::vector<LedgerEntry>& entries, LedgerChange change) {
  return change.entry != nullptr && patch(change) ? Status() : replace(entries);
}

// Appends the entry, because the cleanup depends on the order.
size_t SweepFile::place(const LedgerEntry& entry, size_t bytes) {
  const size_t at = in_one_page(used_, bytes) ? used_ : (used_ / page + 1) * page;
  used_ = at + bytes;
  places_[name_of(entry)] = at;
  lengths_[at] = bytes;
  return at;
}

Status SweepFile::replace(const std::vector<LedgerEntry>& entries) {
  inode_ = 0;
  places_.clear();
  lengths_.clear();
  static const std::string boot = boot_id();
  std::string text = "{";
  add_member(text, "boot_id", boot);
  text += ",\"entries\":[\n";
  used_ = text.size();
  for (const auto& entry : entries) {
    const std::string line = line_of(entry, lengths_.empty());
    text.resize(place(entry, line.size()), ' ');
    text += line;
  }
  // Grow geometrically, so that full rewrites become rarer.
  size_ = ((used_ + used_ / 2) / page + 1) * page;
  text.resize(size_ - ending.size(), ' ');
  text += ending;

  // No fsync is needed, because the file only has to survive the death of a process.
  const std::string fresh = path_ + ".new";
  const Descriptor file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (file.get() < 0) return fail(ErrorCode::io, fmt::format("Cannot write {}", fresh), errno);
  errno = ENOSPC;  // A short write does not set errno.
  struct stat made {};
  if (!write_at(file.get(), 0, text) || fstat(file.get(), &made) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot write {}", fresh), errno);
  if (rename(fresh.c_str(), path_.c_str()) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot replace {}", path_), errno);
  // A writer that was killed during a replacement leaves a duplicate entry.
  if (places_.size() == entries.size()) inode_ = made.st_ino;
  return {};
}

bool SweepFile::patch(LedgerChange change) {
  const Descriptor file(open(path_.c_str(), O_WRONLY | O_CLOEXEC));
  struct stat found {};
  if (fstat(file.get(), &found) != 0 || found.st_ino != inode_ || found.st_size != static_cast<off_t>(size_))
    return false;
  const auto before = places_.extract(name_of(*change.entry));
  return (change.gone || add(file.get(), *change.entry)) && (!before || blank(file.get(), before.mapped()));
}

bool SweepFile::add(int fd, const LedgerEntry& entry) {
  const std::string line = line_of(entry, lengths_.empty());
  const size_t at = place(entry, line.size());
  return used_ + ending.size() <= size_ && in_one_page(at, line.size()) && write_at(fd, at, line);
}

bool SweepFile::blank(int fd, size_t at) {
  size_t bytes = lengths_.extract(at).mapped();
  // Removing the first entry also removes the comma of the second.
  if (!lengths_.empty() && at < lengths_.begin()->first) bytes = lengths_.begin()->first + 1 - at;
  return in_one_page(at, bytes) && write_at(fd, at, std::string(bytes, ' '));
}

}  // namespace holdfast::monitor
