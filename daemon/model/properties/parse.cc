#include <algorithm>
#include <charconv>

#include "base/text/nearest.h"
#include "base/text/saved_text.h"
#include "base/time/time_units.h"
#include "build_config.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/secret_text.h"

namespace holdfast::core {
namespace {

bool applies(const Property& p, Scope scope, std::string_view type) {
  if (p.scope == Scope::parameter)
    return (scope == Scope::resource || scope == Scope::parameter) && p.type == type;
  return p.scope == scope;
}

bool printable(std::string_view s) {
  return std::none_of(s.begin(), s.end(), [](char c) {
    auto u = static_cast<unsigned char>(c);
    return (u < 0x20 && c != '\t') || u == 0x7f;
  });
}

std::string range_text(const Property& p) {
  if (p.kind == PropertyType::boolean) return "0 or 1";
  std::string out = std::to_string(p.min) + " to " + std::to_string(p.max);
  if (!p.unit.empty()) out += " " + std::string(p.unit);
  constexpr uint64_t minute_ms = 60'000;
  if (const uint64_t unit_ms = milliseconds_of_unit(p.unit); unit_ms != 0)
    out += fmt::format(", or a time such as {}", std::string(unit_ms < minute_ms    ? "30s, 5m, 2h"
                                                             : unit_ms == minute_ms ? "5m, 2h"
                                                                                    : "2h, 3d"));
  if (!p.labels.empty()) out += " (" + std::string(p.labels) + ")";
  return out;
}

// Calls `visit` with each number and label in a text such as "0=Prevent,1=Allow".
template <typename Visit>
void each_label(std::string_view labels, Visit visit) {
  while (!labels.empty()) {
    auto one = labels.substr(0, labels.find(','));
    labels.remove_prefix(std::min(labels.size(), one.size() + 1));
    auto equals = one.find('=');
    uint64_t number = 0;
    const std::string_view digits = one.substr(0, equals);
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    visit(number, one.substr(equals + 1));
  }
}

bool read_number(const Property& p, std::string_view s, uint64_t* out) {
  bool found = false;
  each_label(p.labels, [&](uint64_t number, std::string_view label) {
    if (same_letters(s, label)) found = true, *out = number;
  });
  if (found) return true;
  if (p.kind == PropertyType::boolean) {
    for (std::string_view yes : {"true", "yes", "on"})
      if (same_letters(s, yes)) return *out = 1, true;
    for (std::string_view no : {"false", "no", "off"})
      if (same_letters(s, no)) return *out = 0, true;
  }
  if (read_time(s, p.unit, out)) return true;
  int base = 10;
  if (s.size() > 2 && s[0] == '0' && (s[1] == 'x' || s[1] == 'X')) s.remove_prefix(2), base = 16;
  auto [end, error] = std::from_chars(s.data(), s.data() + s.size(), *out, base);
  return error == std::errc() && end == s.data() + s.size() && !s.empty();
}

std::unexpected<Error> unsuitable(const Property& p, const std::string& given, std::string_view wanted) {
  return fail(ErrorCode::invalid_argument,
              fmt::format("Invalid value '{}' for {}: expected {}",
                          is_secret_name(p.name) ? "***" : excerpt(without_secrets_in(given)),
                          std::string(p.name), std::string(wanted)));
}

Result<Value> parse_number(const Property& p, const PropertyInput& input) {
  std::string given = input.is_list ? display(list_value(input.list)) : input.text;
  if (!p.has_default && !input.is_list && (given.empty() || given == "-1" || same_letters(given, "none")))
    return Value();
  uint64_t number = 0;
  if (input.is_list || !read_number(p, given, &number) || number < p.min || number > p.max)
    return unsuitable(p, given, range_text(p));
  return p.scope == Scope::parameter ? text_value(std::to_string(number)) : number_value(number);
}

// Like split_list(), but an item without '=' stays part of the NAME=VALUE before it, with its comma and
// blanks.
std::vector<std::string> split_assignments(std::string_view text) {
  std::vector<std::string> items;
  bool in_value = false;
  for (auto& part : split(text, ',')) {
    const bool assigns = part.find('=') != std::string::npos;
    if (in_value && !assigns) {
      items.back().append(",").append(part);
      continue;
    }
    if (!items.empty()) {
      items.back().erase(items.back().find_last_not_of(' ') + 1);
      part.erase(0, part.find_first_not_of(' '));
    }
    items.push_back(std::move(part));
    in_value = assigns;
  }
  return items;
}

Result<Value> parse_list(const Property& p, const PropertyInput& input) {
  const bool of_assignments = p.name == generic_program::Environment || p.name == ocf_agent::Parameters;
  std::vector<std::string> items = input.is_list    ? input.list
                                   : of_assignments ? split_assignments(input.text)
                                                    : split_list(input.text);
  for (const auto& item : items)
    if (item.empty() || !printable(item))
      return unsuitable(p, item, "a list of non-empty items without control characters");
  return list_value(std::move(items));
}

}  // namespace

std::string_view to_string(Scope scope) {
  static constexpr std::string_view names[] = {"cluster",  "node",          "group",
                                               "resource", "resource type", "parameter"};
  return names[static_cast<size_t>(scope)];
}

const Property* find_property(Scope scope, std::string_view type, std::string_view name) {
  for (const auto& p : all_properties())
    if (applies(p, scope, type) && p.name == name) return &p;
  return nullptr;
}

std::string_view nearest_name(std::string_view name, std::span<const std::string_view> known) {
  std::string_view best;
  size_t best_distance = std::max<size_t>(2, name.size() / 3) + 1;  // a greater distance is not a typo
  for (auto candidate : known) {
    // The difference in length is a lower bound on the distance. This matters for a name of megabytes.
    if (name.size() > candidate.size() + best_distance) continue;
    if (size_t d = letters_between(name, candidate); d < best_distance && d < name.size())
      best = candidate, best_distance = d;
  }
  return best;
}

std::string_view nearest_property(Scope scope, std::string_view type, std::string_view name) {
  std::vector<std::string_view> known;
  for (const auto& p : all_properties())
    if (applies(p, scope, type)) known.push_back(p.name);
  return nearest_name(name, known);
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> out;
  while (!text.empty()) {
    std::string_view one = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), one.size() + 1));
    if (!out.empty()) one.remove_prefix(std::min(one.find_first_not_of(' '), one.size()));
    if (!text.empty()) one = one.substr(0, one.find_last_not_of(' ') + 1);
    out.emplace_back(one);
  }
  return out;
}

Result<Value> parse_value(const Property& p, const PropertyInput& input) {
  switch (p.kind) {
    case PropertyType::number:
    case PropertyType::boolean:
      return parse_number(p, input);
    case PropertyType::list:
      return parse_list(p, input);
    case PropertyType::text:
      break;
  }
  if (input.is_list) return unsuitable(p, display(list_value(input.list)), "a single value, not a list");
  if (!printable(input.text)) return unsuitable(p, input.text, "text without control characters");
  return text_value(input.text);
}

Result<Value> parse_property(Scope scope, std::string_view type, std::string_view name,
                             const PropertyInput& input) {
  if (const Property* p = find_property(scope, type, name)) {
    if (p->access == PropertyAccess::left_out)
      return fail(ErrorCode::unsupported, fmt::format("Property {} is not supported: {}", std::string(name),
                                                      std::string(p->command)));
    if (p->access == PropertyAccess::by_command)
      return fail(ErrorCode::permission, fmt::format("{} cannot be set as a property", std::string(name)), 0,
                  "Use instead: " + std::string(p->command));
    return parse_value(*p, input);
  }
  std::string_view near = nearest_property(scope, type, name);
  bool of_resource = scope == Scope::resource || scope == Scope::parameter;
  std::string hint =
      !near.empty() ? fmt::format("Did you mean {}?", std::string(near))
      : of_resource && is_builtin_type(type)
          ? fmt::format("List the properties: holdfast resource-type show {} --all", std::string(type))
          : HOLDFAST_DOC_DIR "/reference/properties.md lists all properties";
  if (of_resource && !is_builtin_type(type)) {
    // A name close to a common property is treated as a typo, not as a parameter of the plug-in.
    bool misspelt = !near.empty() && letters_between(near, name) <= 2;
    if (!misspelt && valid_component(name)) {
      Property unknown;
      unknown.name = name;
      unknown.kind = input.is_list ? PropertyType::list : PropertyType::text;
      return parse_value(unknown, input);
    }
  }
  for (Scope other : {Scope::cluster, Scope::node, Scope::group, Scope::resource, Scope::resource_type})
    if (near != name && other != scope && find_property(other, {}, name)) {
      hint = fmt::format("{} is a property of a {}", std::string(name), std::string(to_string(other)));
      break;
    }
  std::string what =
      of_resource ? fmt::format("resource of type '{}'", std::string(type)) : std::string(to_string(scope));
  return fail(ErrorCode::not_found, fmt::format("a {} has no property '{}'", what, std::string(name)), 0,
              hint);
}

std::string display_property(const Property& p, const Value& value) {
  if (value.kind_case() == Value::KIND_NOT_SET) return "none";
  std::string out = display(value);
  uint64_t number = 0;
  std::from_chars(out.data(), out.data() + out.size(), number);
  if (p.kind == PropertyType::boolean) return number ? "1 (true)" : "0 (false)";
  if (p.kind != PropertyType::number) return out;
  std::string label;
  each_label(p.labels, [&](uint64_t n, std::string_view text) {
    if (n == number) label = text;
  });
  if (!label.empty()) return out + " " + label;
  return p.unit.empty() ? out : out + " " + std::string(p.unit);
}

Value default_value(const Property& p) {
  if (!p.has_default) return {};
  switch (p.kind) {
    case PropertyType::text:
      return text_value(std::string(p.default_text));
    case PropertyType::list:
      return list_value({});
    case PropertyType::number:
    case PropertyType::boolean:
      break;
  }
  return p.scope == Scope::parameter ? text_value(std::to_string(p.default_number))
                                     : number_value(p.default_number);
}

}  // namespace holdfast::core
