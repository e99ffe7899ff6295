// The types of systemd units.
#pragma once

#include <initializer_list>
#include <string_view>

namespace holdfast {

// Returns "timer" for "dump.timer". A name without a known suffix is a service, as for systemctl.
constexpr std::string_view unit_type(std::string_view name) {
  for (const std::string_view suffix : {".socket", ".target", ".mount", ".automount", ".swap", ".timer",
                                        ".path", ".slice", ".scope", ".device"})
    if (name.ends_with(suffix)) return suffix.substr(1);
  return "service";
}

constexpr bool unit_can_be_resource(std::string_view name) {
  return unit_type(name) == "service" || unit_type(name) == "timer";
}

}  // namespace holdfast
