// Options that take a time in the syntax of properties: "90", "30s", "5m" or "2h".
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string_view>

#include "model/properties/property.h"

namespace holdfast::cli {

// A bare number, and the stored value, are in `unit`.
inline CLI::Option* takes_time(CLI::Option* option, std::string_view unit, uint64_t low, uint64_t high) {
  core::Property time;
  time.name = "this option";
  time.kind = core::PropertyType::number;
  time.unit = unit;
  time.min = low;
  time.max = high;
  const auto read = [time](std::string& text) {
    const auto value = core::parse_value(time, {.text = text, .list = {}, .is_list = false});
    if (!value) return value.error().message;
    text = std::to_string(value->number());
    return std::string();
  };
  return option->type_name("TIME")->transform(CLI::Validator(read, ""));
}

}  // namespace holdfast::cli
