#include "parameters.h"

#include <algorithm>

#include "base/text/nearest.h"

namespace holdfast::ocf {

namespace {

// Appends what stood behind a comma, if `value` says that it goes on.
bool goes_on(std::string& value, const std::string& item) {
  if (value.ends_with('\\')) {
    value.back() = ',';
    value += item;
    return true;
  }
  const char quote = value.empty() ? 0 : value.front();
  if ((quote != '"' && quote != '\'') || value.find(quote, 1) != std::string::npos) return false;
  value += "," + item;
  if (value.back() == quote) value = value.substr(1, value.size() - 2);
  return true;
}

}  // namespace

Result<std::map<std::string, std::string>> read_parameters(const std::vector<std::string>& list,
                                                           const MetaData& meta) {
  std::map<std::string, std::string> out;
  std::string* before = nullptr;
  for (const auto& item : list) {
    const size_t equals = item.find('=');
    if (equals == std::string::npos && before != nullptr) {
      *before += "," + item;
      continue;
    }
    const std::string name = item.substr(0, equals);
    if (equals == std::string::npos || name.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use Parameters: '{}' is not NAME=VALUE", item));
    const bool known = std::any_of(meta.parameters.begin(), meta.parameters.end(),
                                   [&](const auto& p) { return p.name == name; });
    if (!known && before != nullptr && goes_on(*before, item)) continue;
    if (!known) {
      std::vector<std::string> names;
      std::string all;
      for (const auto& p : meta.parameters) {
        names.push_back(p.name);
        append_item(all, ", ", p.name);
      }
      const std::string near = nearest_word(name, names);
      return fail(ErrorCode::invalid_argument, fmt::format("the agent has no parameter '{}'", name), 0,
                  !near.empty() ? fmt::format("Did you mean {}?", near)
                  : all.empty() ? "Unset Parameters, because this agent has none"
                                : fmt::format("Use one of: {}. Write a comma within a value as \\,", all));
    }
    before = &(out[name] = item.substr(equals + 1));
  }
  for (const auto& p : meta.parameters)
    if (p.required && (!out.contains(p.name) || out[p.name].empty()))
      return fail(ErrorCode::invalid_argument, fmt::format("the agent requires the parameter {}", p.name), 0,
                  fmt::format("Add {}=VALUE to Parameters", p.name));
  return out;
}

}  // namespace holdfast::ocf
