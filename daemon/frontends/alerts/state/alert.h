// An alert, independent of the delivery channel.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"

namespace holdfast::alerts {

enum class Level : int { info = 0, warning = 1, error = 2 };

Result<Level> level_named(const std::string& name);
const char* name_of(Level level);

// The `id`, `level`, `kind` and `object` do not change between the start and the resolution of a problem.
struct Alert {
  std::string id;  // differs for each occurrence of a problem
  Level level = Level::info;
  std::string kind;     // "node", "group" or "warning"
  std::string object;   // the name of the node or group, or the code and the subjects of the warning
  std::string subject;  // one line
  std::string text;     // the consequences and the next step
  bool over = false;    // the problem is resolved
  bool lasts = false;   // false for an event, which has no resolution
  uint64_t start_ms = 0, end_ms = 0;  // wall clock
  // The database does not have the alert yet, so another sender could not resolve it.
  bool provisional = false;

  bool active() const { return lasts && !over; }
  // Identifies the problem across its occurrences.
  std::string key() const { return kind + "/" + object; }
  // Programs and traps get a resolution with level info (except for warnings) and with its own id, which
  // ends in /up, /online or /over.
  std::string message_id() const;
  Level message_level() const { return over && kind != "warning" ? Level::info : level; }
};

// The sender of an alert.
struct Origin {
  std::string cluster, node;
};

}  // namespace holdfast::alerts
