// resource-type list | show | test: the plug-ins on this host. A plug-in is never loaded into this command:
// the resource monitor's program does it in a process of its own.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/io/read_file.h"
#include "frontends/cli/common/actions.h"
#include "model/configuration/configuration.h"
#include "model/properties/property.h"
#include "ops/session/output.h"

namespace holdfast::cli {
namespace {

constexpr Duration probe_limit = Duration::seconds(10);

// Where this node's configuration says, else where packages put it, else beside this command's build.
std::string monitor_program(const NodeConfig& config) {
  if (access(config.monitor_program.c_str(), X_OK) == 0) return config.monitor_program;
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path() / "holdfast-monitor";
}

NodeConfig config_of(const Context& c) {
  auto config = load_node_config(c.config_path);
  return config ? std::move(*config) : NodeConfig{};
}

}  // namespace

int resource_type_list(Context& c, const NoOptions&) {
  const NodeConfig config = config_of(c);
  Json types = Json::array();
  Table table({"TYPE", "DESCRIPTION", "FILE"});
  for (const auto& folder : config.plugin_dirs) {
    std::vector<std::string> files;
    for (const auto& entry : entries_of(folder))
      if (entry.extension() == ".so") files.push_back(entry);
    std::sort(files.begin(), files.end());
    for (const auto& file : files) {
      const auto probe = c.environment.run({monitor_program(config), "--probe", file}, probe_limit);
      const std::string type = std::filesystem::path(file).stem();
      const size_t tab = probe.output.find('\t');
      const bool good = probe.exit_code == 0 && tab != std::string::npos;
      const std::string description = good ? probe.output.substr(tab + 1) : "",
                        error =
                            good ? ""
                                 : in_one_line(probe.output.empty() ? "the plug-in crashes when it is loaded"
                                                                    : probe.output);
      types.push_back({{"type", type}, {"description", description}, {"file", file}, {"error", error}});
      table.row({type, good ? description : "UNUSABLE: " + error, file});
    }
  }
  if (c.json)
    print_json(c.out, types);
  else
    table.print(c.out);
  return exit_ok;
}

int resource_type_show(Context& c, const TypeShowOptions& o) {
  if (!core::is_builtin_type(o.type)) {
    const auto known = core::builtin_types();
    const std::string_view like = core::nearest_name(o.type, known);
    return report(
        c, {ErrorCode::not_found, 0,
            fmt::format("Cannot show resource type '{}': the type is not built in", in_one_line(o.type)),
            like.empty() ? "A custom plug-in validates its own properties. List the types with: holdfast "
                           "resource-type list"
                         : fmt::format("Did you mean '{}'?", std::string(like))});
  }
  Json all = Json::array();
  Table table({"PROPERTY", "KIND", "DEFAULT", "UNIT", "MEANING"});
  for (const auto& p : core::all_properties()) {
    const bool own = p.scope == core::Scope::parameter && p.type == o.type;
    if ((!own && !(o.all && p.scope == core::Scope::resource)) || p.access != core::PropertyAccess::open)
      continue;
    const std::string kind(core::to_string(p.kind)), value = core::display(core::default_value(p));
    all.push_back({{"name", p.name},
                   {"kind", kind},
                   {"default", value},
                   {"unit", p.unit},
                   {"values", p.labels},
                   {"required", p.required},
                   {"of_every_resource", !own},
                   {"help", p.help}});
    table.row({std::string(p.name), kind,
               p.required      ? "(required)"
               : value.empty() ? "-"
                               : value,
               std::string(p.unit),
               std::string(p.help) + (p.labels.empty() ? "" : " (" + std::string(p.labels) + ")")});
  }
  if (c.json) {
    print_json(c.out, all);
    return exit_ok;
  }
  table.print(c.out);
  if (!o.all)
    c.out << fmt::format(
        "Show the properties that all resources share with: holdfast resource-type show {} --all\n", o.type);
  return exit_ok;
}

int resource_type_test(Context& c, const TypeTestOptions& o) {
  const std::string file = std::filesystem::absolute(o.file);
  std::vector<std::string> command = {monitor_program(config_of(c)), "--test", file, std::to_string(o.cycles),
                                      std::to_string(o.patience_seconds * 1000)};
  for (const auto& parameter : o.parameters) {
    if (parameter.find('=') == std::string::npos)
      return report(c,
                    {ErrorCode::invalid_argument, 0,
                     fmt::format("Cannot parse '{}': expected NAME=VALUE", parameter), ""},
                    exit_usage);
    const size_t equals = parameter.find('=');
    const std::string name = parameter.substr(0, equals);
    const auto value =
        core::read_setting(core::Scope::resource, std::filesystem::path(file).stem().string(), name,
                           {.text = parameter.substr(equals + 1), .list = {}, .is_list = false});
    if (!value) return report(c, value.error(), exit_usage);
    // As the cluster hands it over: "30s" in the unit of the property.
    command.push_back(value->has_number() ? name + "=" + std::to_string(value->number()) : parameter);
  }
  // Each call has its own limit there; this is only for a process that ended up in the kernel's hands.
  const auto run = c.environment.run(command, Duration::seconds(600 + 10 * int64_t{o.patience_seconds}));
  Json checks = Json::array();
  Table table({"CHECK", "RESULT", ""});
  bool passed = true;
  for (auto& line : split(run.output, '\n')) {
    const Json one = Json::parse(line, nullptr, false);
    if (!one.is_object() || !one.contains("check")) continue;
    passed = passed && one["result"] != "failed";
    checks.push_back(one);
    table.row({one["check"], one["result"], one["text"]});
  }
  if (checks.empty())
    return report(c,
                  {ErrorCode::not_found, 0,
                   fmt::format("Cannot test the plug-in: {} failed: {}", command[0], in_one_line(run.output)),
                   "Check that the holdfast package is completely installed"});
  // The last check is always the same one; without it the process ended without a word.
  const bool whole = checks.back()["check"] == "terminate within 1 s" || !passed;
  if (run.exit_code != 0 ? passed : !whole) {
    passed = false;
    const std::string how = fmt::format("the process then exited with status {}", run.exit_code);
    checks.push_back({{"check", "end"}, {"result", "failed"}, {"text", how}});
    table.row({"end", "failed", how});
  }
  if (c.json)
    print_json(c.out, Json{{"file", file}, {"passed", passed}, {"checks", checks}});
  else
    table.print(c.out);
  return passed ? exit_ok : exit_failed;
}

}  // namespace holdfast::cli
