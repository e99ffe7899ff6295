// The table of all properties.
#include <iterator>

#include "model/properties/fields.h"
#include "model/properties/property.h"

namespace holdfast::core {
namespace {

// clang-format off
constexpr Property table[] = {
#define TYPE(...)
#define NUMBER(place, name, value, help, ...) rows::number(rows::place, #name, value, help) __VA_ARGS__,
#define BOOLEAN(place, name, value, help, ...) rows::boolean(rows::place, #name, value, help) __VA_ARGS__,
#define TEXT(place, name, value, help, ...) rows::text(rows::place, #name, value, help) __VA_ARGS__,
#define LIST(place, name, help, ...) rows::list(rows::place, #name, help) __VA_ARGS__,
#define TIMED(place, name, member, help, ...) rows::timed(#name, &Timing::member, help) __VA_ARGS__,
#include "model/properties/rows.inc"
};
constexpr std::pair<std::string_view, TypeTraits> type_table[] = {
#define TYPE(place, name, ...) {name, {__VA_ARGS__}},
#define NUMBER(...)
#define BOOLEAN(...)
#define TEXT(...)
#define LIST(...)
#define TIMED(...)
#include "model/properties/rows.inc"
};
// clang-format on

constexpr bool sound() {
  for (size_t i = 0; i < std::size(table); ++i) {
    const Property& p = table[i];
    if (p.help.empty() || p.name.empty() || p.min > p.max) return false;
    if ((p.scope == Scope::parameter) == p.type.empty()) return false;
    bool counts = p.kind == PropertyType::number || p.kind == PropertyType::boolean;
    if (counts && p.has_default && p.access == PropertyAccess::open &&
        (p.default_number < p.min || p.default_number > p.max))
      return false;
    for (size_t k = 0; k < i; ++k) {
      bool same_place = table[k].scope == p.scope && table[k].type == p.type;
      // A parameter may not hide a common property: both are given by name in one command.
      bool hides = p.scope == Scope::parameter && table[k].scope == Scope::resource;
      if ((same_place || hides) && table[k].name == p.name) return false;
    }
  }
  return true;
}
static_assert(sound(), "a row is incomplete, its default is out of range, or a name is there twice");

}  // namespace

std::span<const Property> all_properties() {
  return table;
}

std::vector<std::string_view> builtin_types() {
  std::vector<std::string_view> out;
  for (const auto& [name, traits] : type_table) out.push_back(name);
  return out;
}

bool is_builtin_type(std::string_view type) {
  auto types = builtin_types();
  return is_in(type, types);
}

TypeTraits traits_of(std::string_view type) {
  for (const auto& [name, traits] : type_table)
    if (name == type) return traits;
  return {};
}

}  // namespace holdfast::core
