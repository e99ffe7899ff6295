#include "monitor/ledger.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

namespace holdfast::monitor {
namespace {

std::string boot_id() {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string id;
  file >> id;
  return id;
}

void add_member(std::string& object, const char* name, const std::string& value) {
  object.append(object.back() == '{' ? "\"" : ",\"").append(name).append("\":");
  const auto plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::all_of(value.begin(), value.end(), plain))
    object.append(1, '"').append(value).append(1, '"');
  else
    object += nlohmann::json(value).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// `text`: room for it.
Status write_through(std::string& text, const std::string& path, const std::vector<LedgerEntry>& entries) {
  // Without a tree of JSON: it is written for each thing that starts, with all that run.
  text = "{";
  static const std::string boot = boot_id();
  add_member(text, "boot_id", boot);
  text += ",\"entries\":[";
  for (const auto& e : entries) {
    text += &e == entries.data() ? "\n{" : ",\n{";
    add_member(text, "resource", e.resource);
    add_member(text, "kind", e.kind);
    add_member(text, "key", e.key);
    add_member(text, "detail", e.detail);
    if (!e.left.empty()) add_member(text, "left", e.left);
    text += '}';
  }
  text += "]}\n";
  std::string fresh = path + ".new";
  // No fsync: the file serves against the death of a process, not of the machine.
  int fd = open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return fail(ErrorCode::io, "cannot write " + fresh, errno);
  bool whole = write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  int error = errno;
  close(fd);
  if (!whole) return fail(ErrorCode::io, "cannot write " + fresh, error);
  if (rename(fresh.c_str(), path.c_str()) != 0) return fail(ErrorCode::io, "cannot replace " + path, errno);
  return {};
}

}  // namespace

Result<std::vector<LedgerEntry>> read_ledger(const std::string& path) {
  std::ifstream file(path);
  if (!file) return std::vector<LedgerEntry>{};
  std::stringstream text;
  text << file.rdbuf();
  auto json = nlohmann::json::parse(text.str(), nullptr, false);
  auto damaged = [&] {
    return fail(ErrorCode::corrupt, "the sweep file " + path + " is damaged: look by hand what is left");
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

Status write_ledger(const std::string& path, const std::vector<LedgerEntry>& entries) {
  std::string text;
  return write_through(text, path, entries);
}

Ledger::Ledger(const std::string& path)
    : Ledger(read_ledger(path).value_or(std::vector<LedgerEntry>{}),
             [path, text = std::string()](const std::vector<LedgerEntry>& entries) mutable {
               return write_through(text, path, entries);
             }) {}

Status Ledger::keep_through(uint64_t change) {
  const std::lock_guard one_writer(keeping_);
  if (kept_ >= change) return {};
  std::unique_lock lock(mutex_);
  copy_ = entries_;
  const uint64_t changes = changes_;
  lock.unlock();
  HOLDFAST_CHECK(keep_(copy_));
  kept_ = changes;
  return {};
}

Status Ledger::record(LedgerEntry entry) {
  std::unique_lock lock(mutex_);
  std::erase_if(entries_, [&](const LedgerEntry& e) { return same_thing(e, entry); });
  entries_.push_back(std::move(entry));
  const uint64_t change = ++changes_;
  lock.unlock();
  return keep_through(change);
}

void Ledger::forget(const std::string& resource, const std::string& kind, const std::string& key) {
  std::unique_lock lock(mutex_);
  size_t erased = std::erase_if(entries_, [&](const LedgerEntry& e) {
    return e.resource == resource && e.kind == kind && e.key == key;
  });
  if (erased == 0) return;
  const uint64_t change = ++changes_;
  lock.unlock();
  // A stale entry is harmless: the sweep checks identities before it acts.
  (void)keep_through(change);
}

}  // namespace holdfast::monitor
