#include "fs-hooks/mounts/device_tag.h"

#include <strings.h>

#include <array>
#include <cstdio>
#include <filesystem>

namespace holdfast::fs {
namespace {

struct Tag {
  const char* name;
  const char* folder;
  bool letters_matter;
};
constexpr Tag tags[] = {{"UUID", "by-uuid", false},
                        {"LABEL", "by-label", true},
                        {"PARTUUID", "by-partuuid", false},
                        {"PARTLABEL", "by-partlabel", true},
                        {"ID", "by-id", true}};

// As udev writes names of links: what is no letter, digit or one of these is \xHH.
std::string encoded(const std::string& label) {
  constexpr std::string_view plain = "#+-.:=@_";
  std::string out;
  for (const char c : label) {
    const auto byte = static_cast<unsigned char>(c);
    const bool letter =
        (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || (byte >= '0' && byte <= '9');
    if (letter || byte >= 0x80 || plain.find(c) != std::string_view::npos) {
      out += c;
      continue;
    }
    std::array<char, 5> hex{};
    snprintf(hex.data(), hex.size(), "\\x%02x", byte);
    out += hex.data();
  }
  return out;
}

std::string without_quotes(const std::string& value) {
  const bool quoted =
      value.size() >= 2 && (value.front() == '"' || value.front() == '\'') && value.back() == value.front();
  return quoted ? value.substr(1, value.size() - 2) : value;
}

}  // namespace

Result<std::string> find_tagged_device(const std::string& text, const std::string& links) {
  const size_t equals = text.find('=');
  if (text.starts_with("/") || equals == std::string::npos) return text;
  for (const Tag& tag : tags) {
    if (strcasecmp(text.substr(0, equals).c_str(), tag.name) != 0) continue;
    const std::string value = without_quotes(text.substr(equals + 1)), name = encoded(value);
    std::error_code unreadable;
    for (const auto& link : std::filesystem::directory_iterator(links + "/" + tag.folder, unreadable)) {
      const std::string found = link.path().filename();
      if (found == name || (!tag.letters_matter && strcasecmp(found.c_str(), name.c_str()) == 0))
        return link.path().string();
    }
    return fail(ErrorCode::not_found, "no device of this node has " + std::string(tag.name) + "=" + value, 0,
                "'lsblk -o NAME,UUID,LABEL' lists them");
  }
  return text;
}

}  // namespace holdfast::fs
