// The kinds of events that the service tells, for people.
#pragma once

#include <span>
#include <string_view>

namespace holdfast::ops {

struct EventKind {
  std::string_view name;
  bool internal = false;  // shown when it is asked for: many, and no news for who runs a cluster
  std::string_view help;
};

std::span<const EventKind> event_kinds();
// One that this release does not know, of a newer service, is none.
bool is_internal_event(std::string_view kind);

}  // namespace holdfast::ops
