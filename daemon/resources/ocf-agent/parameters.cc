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

bool is_declared(const std::string& name, const MetaData& meta) {
  return std::ranges::any_of(meta.parameters, [&](const auto& p) { return p.name == name; });
}

// The shell library reads these for every agent.
bool is_common(const std::string& name) {
  return name == "trace_ra" || name == "trace_dir";
}

// A misspelled path or port would silently start the service with the agent's default.
Status check_spelling(const std::map<std::string, std::string>& parameters, const MetaData& meta) {
  for (const auto& [name, value] : parameters) {
    if (is_declared(name, meta) || is_common(name)) continue;
    for (const auto& p : meta.parameters)
      if (!parameters.contains(p.name) && letters_between(name, p.name) <= (name.size() < 6 ? 1U : 2U))
        return fail(ErrorCode::invalid_argument, fmt::format("the agent has no parameter '{}'", name), 0,
                    fmt::format("Did you mean {}? If not, set {} too", p.name, p.name));
  }
  return {};
}

}  // namespace

std::vector<ParameterEntry> split_parameters(const std::vector<std::string>& list, const MetaData& meta) {
  std::vector<ParameterEntry> entries;
  for (size_t i = 0; i < list.size(); ++i) {
    const std::string& item = list[i];
    const size_t equals = item.find('=');
    const std::string name = equals == std::string::npos ? "" : item.substr(0, equals);
    if (equals == std::string::npos && !entries.empty())
      entries.back().value += "," + item;
    else if (entries.empty() || name.empty() || is_declared(name, meta) || is_common(name) ||
             !goes_on(entries.back().value, item))
      entries.push_back({name, item.substr(equals + 1), {}});
    entries.back().items.push_back(i);
  }
  return entries;
}

Result<std::map<std::string, std::string>> read_parameters(const std::vector<std::string>& list,
                                                           const MetaData& meta) {
  std::map<std::string, std::string> out;
  for (const auto& entry : split_parameters(list, meta)) {
    if (entry.name.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use Parameters: '{}' is not NAME=VALUE", list[entry.items.front()]));
    out[entry.name] = entry.value;
  }
  RETURN_IF_ERROR(check_spelling(out, meta));
  for (const auto& p : meta.parameters)
    if (p.required && (!out.contains(p.name) || out[p.name].empty()))
      return fail(ErrorCode::invalid_argument, fmt::format("the agent requires the parameter {}", p.name), 0,
                  fmt::format("Add {}=VALUE to Parameters", p.name));
  // VirtualDomain would try to store its size in Pacemaker at every check.
  for (const auto& p : meta.parameters)
    if (p.name.starts_with("autoset_utilization_")) out.emplace(p.name, "false");
  return out;
}

std::string undeclared_warning(const std::map<std::string, std::string>& parameters, const MetaData& meta) {
  std::string names;
  for (const auto& [name, value] : parameters)
    if (!is_declared(name, meta) && !is_common(name)) append_item(names, ", ", name);
  if (names.empty()) return {};
  return fmt::format(
      "The agent does not declare these parameters, and may ignore them: {} (Write a comma within a value as "
      "\\,)",
      names);
}

}  // namespace holdfast::ocf
