// A field describes a value in the cluster's own keys: its name, type and default. model/properties/fields.h
// defines all fields.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/tree.pb.h"

namespace holdfast::core {

using tree::Value;

Value text_value(std::string text);
Value number_value(uint64_t number);
Value list_value(std::vector<std::string> items);

// Each field converts to its name, for functions that need no type.
struct NumberField {
  std::string_view name;
  uint64_t fallback = 0;
  uint64_t min = 0, max = UINT64_MAX;  // reads are clamped, because a raw transaction can write any number

  constexpr operator std::string_view() const { return name; }
  static Value stored(uint64_t number) { return number_value(number); }
  static Value stored(Value value) { return value; }
};
struct FlagField {
  std::string_view name;
  bool fallback = false;

  constexpr operator std::string_view() const { return name; }
  static Value stored(bool yes) { return number_value(yes); }
  static Value stored(Value value) { return value; }
};
struct TextField {
  std::string_view name;
  std::string_view fallback;

  constexpr operator std::string_view() const { return name; }
  static Value stored(std::string text) { return text_value(std::move(text)); }
  static Value stored(Value value) { return value; }
};
struct ListField {
  std::string_view name;

  constexpr operator std::string_view() const { return name; }
  static Value stored(std::vector<std::string> items) { return list_value(std::move(items)); }
  static Value stored(Value value) { return value; }
};

// A list of fields of any type.
using Names = std::initializer_list<std::string_view>;

template <typename F>
concept Field = requires(F field) {
  F::stored(Value());
};
template <Field F>
constexpr bool operator==(std::string_view name, const F& field) {
  return field.name == name;
}

}  // namespace holdfast::core
