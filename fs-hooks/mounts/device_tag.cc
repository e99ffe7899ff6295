#include "fs-hooks/mounts/device_tag.h"
#include "base/io/read_file.h"

#include <strings.h>

#include <blkid.h>
#include <memory>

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

}  // namespace

Result<std::string> find_tagged_device(const std::string& text, const std::string& links) {
  const size_t equals = text.find('=');
  if (text.starts_with("/") || equals == std::string::npos) return text;
  for (const Tag& tag : tags) {
    if (strcasecmp(text.substr(0, equals).c_str(), tag.name) != 0) continue;
    char* parsed = nullptr;
    blkid_parse_tag_string(text.c_str(), nullptr, &parsed);
    const std::string value = parsed != nullptr ? parsed : "";
    free(parsed);
    // mnt_resolve_tag() would read every disk when a link is missing, and a shared disk can hang.
    std::string name(4 * value.size() + 8, '\0');
    blkid_encode_string(value.c_str(), name.data(), name.size());
    name.resize(name.find('\0'));
    for (const auto& link : entries_of(links + "/" + tag.folder)) {
      const std::string found = link.filename();
      if (found == name || (!tag.letters_matter && strcasecmp(found.c_str(), name.c_str()) == 0))
        return link.string();
    }
    return fail(ErrorCode::not_found,
                fmt::format("no device of this node has {}={}", std::string(tag.name), value), 0,
                "List the devices with: lsblk -o NAME,UUID,LABEL");
  }
  return text;
}

}  // namespace holdfast::fs
