// Constructors for the rows of rows.inc.
#pragma once

#include "base/time/resource_times.h"
#include "model/properties/bounds.h"
#include "model/properties/property.h"
#include "model/properties/timing_settings.h"

namespace holdfast::core {

inline constexpr uint64_t infinite =
    UINT32_MAX;  // the classic "never" of periods and "automatic" of thresholds

namespace rows {

struct Place {
  Scope scope;
  std::string_view type;  // of parameters
};
inline constexpr Place cluster{Scope::cluster, {}}, node{Scope::node, {}}, group{Scope::group, {}},
    resource{Scope::resource, {}}, type{Scope::resource_type, {}};

constexpr uint64_t in_ms(Duration d) {
  return static_cast<uint64_t>(d.ms());
}
constexpr Property text(Place place, std::string_view name, std::string_view value, std::string_view help) {
  Property p;
  p.scope = place.scope, p.type = place.type, p.name = name, p.default_text = value, p.help = help;
  p.live = place.type.empty();  // a plug-in reads its parameters when the resource comes online
  return p;
}
constexpr Property number(Place place, std::string_view name, uint64_t value, std::string_view help) {
  auto p = text(place, name, {}, help);
  p.kind = PropertyType::number, p.default_number = value;
  return p;
}
constexpr Property boolean(Place place, std::string_view name, bool value, std::string_view help) {
  auto p = number(place, name, value, help).range(0, 1);
  p.kind = PropertyType::boolean;
  return p;
}
constexpr Property list(Place place, std::string_view name, std::string_view help) {
  auto p = text(place, name, {}, help);
  p.kind = PropertyType::list;
  return p;
}
// A timing property of the cluster.
constexpr Property timed(std::string_view name, Duration Timing::*member, std::string_view help) {
  return number(cluster, name, in_ms(Timing{}.*member), help)
      .range(in_ms(timing_least.*member), in_ms(timing_most.*member))
      .in("ms");
}

}  // namespace rows
}  // namespace holdfast::core
