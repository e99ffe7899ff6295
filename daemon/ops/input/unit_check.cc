#include "ops/input/unit_check.h"

#include <algorithm>

namespace holdfast::ops {
namespace {

// A shorter time is suspicious. For a long default, the threshold is a sixtieth of it, and at most a second.
uint64_t shortest_plausible_ms(const core::Property& p) {
  constexpr uint64_t second_ms = 1000, tenth_ms = 100;
  const bool is_limit = p.name.ends_with("Timeout");
  // Without a default, the long timeout of the agent or unit applies.
  const bool own_limit = is_limit && p.default_number == 0;
  const uint64_t long_ms = is_limit ? 10'000 : 60'000;
  if (p.unit != "ms") return 0;
  if (own_limit) return second_ms;
  if (p.default_number >= long_ms) return std::min(second_ms, p.default_number / 60);
  return p.default_number >= second_ms || p.name.ends_with("StartDelay") ? tenth_ms : 0;
}

bool is_short(uint64_t given, const core::Property& p) {
  return given != 0 && given < shortest_plausible_ms(p);
}

}  // namespace

std::vector<std::string> time_unit_warnings(core::Scope scope, const std::string& type,
                                            const std::vector<api::Property>& properties) {
  std::vector<std::string> out;
  for (const auto& p : properties) {
    const std::string& text = p.value();
    if (text.empty() || text.size() > 3 || text.find_first_not_of("0123456789") != std::string::npos)
      continue;
    const uint64_t given = std::stoull(text);
    bool known = false, slip = true;
    for (const auto& one : core::all_properties()) {
      const bool of_type = scope == core::Scope::resource && one.scope == core::Scope::parameter &&
                           (type.empty() || one.type == type);
      if ((one.scope != scope && !of_type) || one.name != p.name()) continue;
      known = true;
      slip = slip && is_short(given, one);
    }
    if (known && slip)
      out.push_back(fmt::format(
          "{0}={1} means {1} ms, which is unusually short. Specify the unit: {1}s or {1}ms", p.name(), text));
  }
  return out;
}

std::vector<std::string> time_unit_warnings(const core::Configuration& configuration) {
  std::vector<std::string> out;
  const auto look = [&](core::Scope scope, const std::map<std::string, core::Settings>& objects) {
    for (const auto& [name, settings] : objects) {
      const auto type = settings.find("Type");
      for (const auto& [property, value] : settings) {
        const core::Property* known =
            core::find_property(scope, type == settings.end() ? "" : type->second.text(), property);
        if (known == nullptr || !value.has_number() || !is_short(value.number(), *known)) continue;
        const std::string number = std::to_string(value.number());
        out.push_back(fmt::format("{} of '{}' is only {} ms. If you meant seconds, write \"{}s\"", property,
                                  name, number, number));
      }
    }
  };
  look(core::Scope::group, configuration.groups);
  look(core::Scope::resource, configuration.resources);
  return out;
}

}  // namespace holdfast::ops
