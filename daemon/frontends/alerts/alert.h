// An alert, independent of the delivery channel.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::alerts {

// The end of an id that says that the rest of it is over.
inline constexpr std::string_view over_mark = "/over";

enum class Level : int { info = 0, warning = 1, error = 2 };

struct Alert {
  std::string id;  // the same on every node, and in a repetition
  Level level = Level::info;
  std::string kind;     // "node", "group", "warning"
  std::string object;   // its name
  std::string subject;  // one line
  std::string text;     // the rest: what came of it, and what to do next
  bool over = false;    // one that lasted has ended
  bool lasts = false;   // until one that says that it is over; else it is something that happened
};

}  // namespace holdfast::alerts
