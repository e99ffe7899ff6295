#include "resources/common/systemd/needs.h"

#include "base/io/fingerprint.h"
#include "resources/common/systemd/bus.h"

namespace holdfast::units {
namespace {

// systemd needs no database entry for a numeric user or group.
std::string unless_number(const std::string& text) {
  return text.find_first_not_of("0123456789") == std::string::npos ? "" : text;
}

}  // namespace

Result<Needs> read_needs(const std::string& name, Duration limit) {
  HOLDFAST_TRY(Properties all, Bus::shared().all_properties(object_of(name), limit));
  Needs out;
  out.unit_file = all["FragmentPath"].text;
  for (const auto& unit : all["Requires"].list)
    if (unit.ends_with(".service") || unit.ends_with(".socket")) out.units.push_back(unit);
  if (all["DynamicUser"].number == 0) {
    out.user = unless_number(all["User"].text);
    out.group = unless_number(all["Group"].text);
  }
  const auto add = [](const std::vector<std::string>& paths, std::vector<std::string>& to) {
    for (const auto& path : paths)
      if (path.starts_with("/") && path.find_first_of("*?[") == std::string::npos) to.push_back(path);
  };
  add(all["EnvironmentFiles"].list, out.paths);
  if (!all["RootDirectory"].text.empty() || !all["RootImage"].text.empty()) return out;
  add({all["WorkingDirectory"].text}, out.paths);
  for (const char* commands : {"ExecStartPre", "ExecStart", "ExecStartPost"})
    add(all[commands].list, out.programs);
  return out;
}

Result<std::string> fingerprint(const std::string& name, Duration limit) {
  Bus::Names names = {{"org.freedesktop.systemd1.Unit", "FragmentPath"},
                      {"org.freedesktop.systemd1.Unit", "DropInPaths"}};
  if (name.ends_with(".service")) names.emplace_back("org.freedesktop.systemd1.Service", "EnvironmentFiles");
  HOLDFAST_TRY(Properties all, Bus::shared().properties(object_of(name), names, limit));
  std::vector<std::string> paths{all["FragmentPath"].text};
  for (const char* more : {"DropInPaths", "EnvironmentFiles"})
    paths.insert(paths.end(), all[more].list.begin(), all[more].list.end());
  for (std::string& path : paths) {
    if (path.starts_with("-")) path.erase(0, 1);
    if (path.starts_with("/lib/")) path.insert(0, "/usr");  // Newer releases of systemd use this path.
  }
  return fingerprint_of_public_files(paths);
}

}  // namespace holdfast::units
