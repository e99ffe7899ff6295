#include "frontends/cli/config_files/differences.h"

#include <sys/stat.h>

#include <filesystem>

#include "ops/session/redact.h"

namespace holdfast::cli::config_files {
namespace {

// Returns the first of `addresses` that the text names as a whole, or an empty string.
std::string find_address(std::string_view text, const Addresses& addresses) {
  for (const std::string_view characters : {"0123456789.", "0123456789abcdefABCDEF:"})
    for (size_t end = 0, start = 0;
         (start = text.find_first_of(characters, end)) != std::string_view::npos;) {
      end = text.find_first_not_of(characters, start);
      std::string_view word = text.substr(start, end - start);
      // The word may start with a key, as in "bind:2001:db8::1", or end a sentence.
      if (word.ends_with('.') || (word.ends_with(':') && !word.ends_with("::"))) word.remove_suffix(1);
      const bool has_key =
          word.starts_with(characters.back()) ||
          (characters.back() == ':' && start > 0 && is_alphanumeric({&text[start - 1], 1}, "_"));
      for (const auto candidate : {word, has_key ? word.substr(word.find(characters.back()) + 1) : word})
        if (const auto ip = core::objects::parse_ip(candidate); ip && addresses.contains(*ip))
          return std::string(candidate);
    }
  return {};
}

// pg_hba.conf is not public, but its differences matter most. Any other private file may be a bare key.
bool may_show(const ArchivedFile& file, const Snapshot& snapshot) {
  if (file.content.find("PRIVATE KEY") != std::string::npos || file.path.ends_with(".key")) return false;
  return snapshot.public_files.contains(file.path) ||
         ((file.mode & S_IRGRP) != 0 && (file.path.ends_with(".conf") || file.path.ends_with(".cnf")));
}

// Returns the position at which a secret value begins, or npos. In "host keycloak all" there is none.
size_t start_of_secret(const std::string& line) {
  const std::string lower = to_lower_ascii(line);
  const size_t first = lower.find_first_not_of("+- \t#;");
  for (size_t start = first, end = 0; (end = lower.find_first_of(" \t=", start)) != std::string::npos;
       start = lower.find_first_not_of(" \t=", end)) {
    const std::string_view word = std::string_view(lower).substr(start, end - start);
    const size_t next = lower.find_first_not_of(" \t", end);
    const bool is_setting = start == first || (next != std::string::npos && lower[next] == '=');
    for (const char* hint : {"pass", "passwd", "password", "secret", "token", "key", "auth", "rootpw"})
      if (is_setting ? word.find(hint) != std::string::npos : word.ends_with(hint)) return end;
  }
  return std::string::npos;
}

// redact() needs "=" or ":" before a value, but a private file may also have "requirepass VALUE".
std::string without_secrets(const std::string& diff, bool is_public) {
  if (is_public) return redact(diff);
  std::string out;
  for (const auto& line : split(redact(diff), '\n')) {
    const size_t value = start_of_secret(line);
    out += (value == std::string::npos ? line : line.substr(0, value) + " ***") + "\n";
  }
  return out;
}

// For a missing file, the time of the nearest directory shows when the file may have been removed.
int64_t last_change_ns(const Snapshot& snapshot, std::filesystem::path path) {
  for (; path.has_relative_path(); path = path.parent_path())
    if (const auto found = snapshot.modified_ns.find(path); found != snapshot.modified_ns.end())
      return found->second;
  return INT64_MIN;
}

const ArchivedFile* find_file(const std::vector<ArchivedFile>& files, const std::string& path) {
  const auto found = std::ranges::find(files, path, &ArchivedFile::path);
  return found == files.end() ? nullptr : &*found;
}

}  // namespace

Result<std::vector<Difference>> differences(const Snapshot& source, const Snapshot& target,
                                            const Addresses& source_addresses) {
  HOLDFAST_TRY(const auto old_files, read_archive(target.archive));
  HOLDFAST_TRY(const auto new_files, read_archive(source.archive));
  std::vector<Difference> out;
  for (FileChange& change : changed_files(old_files, new_files)) {
    const ArchivedFile *before = find_file(old_files, change.path),
                       *after = find_file(new_files, change.path);
    std::string danger;
    if (before == nullptr || after == nullptr || before->kind != after->kind ||
        before->content != after->content) {
      if (before != nullptr && before->kind != ArchivedFile::Kind::folder &&
          last_change_ns(target, change.path) > last_change_ns(source, change.path))
        danger = after != nullptr ? "is newer than the source's file" : "may be new, and the source lacks it";
      const std::string address = after != nullptr ? find_address(after->content, source_addresses) : "";
      if (!address.empty()) append_item(danger, ", and ", "would get the source's own address " + address);
    }
    // An added or removed file is compared with an empty file, so that the user sees its lines.
    if (before == nullptr || after == nullptr) {
      const ArchivedFile& file = before != nullptr ? *before : *after;
      ArchivedFile empty = file;
      empty.content.clear();
      for (const auto& whole :
           before != nullptr ? changed_files({file}, {empty}) : changed_files({empty}, {file}))
        change.text = whole.text;
    }
    const auto both = [&](const auto& test) {
      return (before == nullptr || test(*before, target)) && (after == nullptr || test(*after, source));
    };
    if (!change.text.empty() && !both(may_show)) {
      change.text.clear();
      change.what.emplace_back("not shown because the file may be secret");
    }
    change.text = without_secrets(change.text, both([](const ArchivedFile& file, const Snapshot& snapshot) {
                                    return snapshot.public_files.contains(file.path);
                                  }));
    out.push_back({std::move(change), std::move(danger)});
  }
  return out;
}

}  // namespace holdfast::cli::config_files
