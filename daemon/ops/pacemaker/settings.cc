#include "ops/pacemaker/settings.h"

#include <algorithm>

#include "base/assert.h"
#include "base/time/time_units.h"
#include "config/toml_text.h"
#include "model/configuration/configuration.h"
#include "model/configuration/gap.h"
#include "model/properties/secrets.h"

namespace holdfast::pacemaker {

bool Settings::store(std::string_view name, const core::PropertyInput& input) {
  const auto value = core::read_setting(scope_, type_, name, input);
  if (!value || core::is_withheld(*value) || value->ByteSizeLong() > core::TreeLimits::value_bytes_max)
    return false;
  const core::Property* property = core::find_property(scope_, type_, name);
  if (property->required && input.text.empty()) return false;
  const bool is_number = property->kind != core::PropertyType::text && to_number<uint32_t>(input.text) &&
                         !input.text.starts_with('0');
  std::string text = input.is_list ? toml_text::quoted(input.list) : toml_text::quoted(input.text);
  if (is_number || (input.text == "0" && property->kind != core::PropertyType::text)) text = input.text;
  const auto known = std::ranges::find_if(values_, [&](const auto& pair) { return pair.first == name; });
  if (known == values_.end())
    values_.emplace_back(name, std::move(text));
  else
    known->second = std::move(text);
  return true;
}

bool Settings::set(std::string_view name, const std::string& text) {
  return store(name, {text, {}, false});
}

bool Settings::set_list(std::string_view name, const std::vector<std::string>& items) {
  return items.empty() || store(name, {{}, items, true});
}

uint64_t Settings::set_time(std::string_view name, uint64_t ms) {
  const core::Property* property = core::find_property(scope_, type_, name);
  HOLDFAST_ASSERT(property != nullptr);
  const uint64_t unit_ms = milliseconds_of_unit(property->unit);
  ms = std::clamp((ms + unit_ms - 1) / unit_ms, property->min, property->max) * unit_ms;
  const bool stored = set(name, ms % 1000 == 0 ? fmt::format("{}s", ms / 1000) : fmt::format("{}ms", ms));
  HOLDFAST_ASSERT(stored);
  return ms;
}

bool Settings::has(std::string_view name) const {
  return std::ranges::any_of(values_, [&](const auto& pair) { return pair.first == name; });
}

std::vector<std::string> Settings::gaps() const {
  std::vector<std::string> names;
  for (const auto& [name, text] : values_)
    if (text.find(core::gap_mark) != std::string::npos) names.push_back(name);
  return names;
}

std::string Settings::toml() const {
  std::string out;
  for (const auto& [name, text] : values_) out += fmt::format("{} = {}\n", name, text);
  return out;
}

std::string NamePool::take(const std::string& wanted) {
  // A name in a parallel group may have 63 bytes.
  constexpr size_t bytes_max = 63, stem_bytes_max = 55;
  std::string name = wanted.substr(0, bytes_max);
  std::ranges::replace_if(
      name,
      [](char c) {
        return !is_alphanumeric({&c, 1}, "-_.");
      },
      '_');
  if (name.empty() || name.front() == '.' || name.front() == '-') name.replace(0, 1, "_");
  const std::string stem = name.substr(0, stem_bytes_max);
  while (!taken_.insert(to_lower_ascii(name)).second)
    name = fmt::format("{}-{}", stem, ++last_suffix_.try_emplace(to_lower_ascii(stem), 1).first->second);
  return name;
}

}  // namespace holdfast::pacemaker
