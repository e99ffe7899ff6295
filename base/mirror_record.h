// The record of an md-mirror in the cluster database. See docs/internals/protocols/mirror.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/strings.h"

namespace holdfast {

struct MirrorRecord {
  std::string survivor;  // The identity of the disk that is alone in the array, and so may start alone.
  std::string forced;    // The disk that overrules the other disk, until that disk is a full copy of it.
  std::string serial;    // Differs for each change, so that the owner recognizes the commit of its change.
  // The two disks that were last in sync, until a full copy begins. The bitmap is valid for no other disk.
  std::vector<std::string> synced;

  // The disks that have every acknowledged write. If empty, the mirror has no guarantee.
  std::vector<std::string> current;

  // One field per '|', because a t10 identity can contain spaces.
  std::string text() const {
    std::string out = fmt::format("survivor={}|forced={}|serial={}", survivor, forced, serial);
    for (const auto& disk : synced) out += "|synced=" + disk;
    for (const auto& disk : current) out += "|current=" + disk;
    return out;
  }

  static MirrorRecord parse(std::string_view text) {
    MirrorRecord record;
    for (const auto& field : split(text, '|')) {
      const std::string value = field.substr(field.find('=') + 1);
      if (field.starts_with("survivor=")) record.survivor = value;
      if (field.starts_with("forced=")) record.forced = value;
      if (field.starts_with("serial=")) record.serial = value;
      if (field.starts_with("synced=")) record.synced.push_back(value);
      if (field.starts_with("current=")) record.current.push_back(value);
    }
    return record;
  }
};

}  // namespace holdfast
