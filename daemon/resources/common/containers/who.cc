#include "resources/common/containers/who.h"

#include <filesystem>

#include "base/io/read_file.h"
#include "resources/common/containers/containers.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {

std::string key_of(pid_t pid, uint64_t start_ticks) {
  return std::to_string(pid) + " " + std::to_string(start_ticks);
}

std::vector<std::string> command_line(pid_t pid) {
  return split(read_file("/proc/" + std::to_string(pid) + "/cmdline").value_or(""), '\0');
}

std::string program_of(pid_t pid) {
  std::error_code error;
  const std::string path = std::filesystem::read_symlink("/proc/" + std::to_string(pid) + "/exe", error);
  return path.substr(0, path.find(" (deleted)"));  // it was updated since
}

std::string group_of(pid_t pid) {
  for (auto& line : read_lines("/proc/" + std::to_string(pid) + "/cgroup"))
    if (line.starts_with("0::/") && line.find("/..") == std::string::npos)
      return ControlGroup::root() + (line == "0::/" ? "" : line.substr(3));
  return "";
}

std::string enclosing(const std::string& group) {
  std::string out;
  for (size_t end = 0; end != std::string::npos;) {
    end = group.find('/', end + 1);
    const std::string path = group.substr(0, end);
    if (path.ends_with(".scope") || !container_id(path).empty()) out = path;
  }
  return out;
}

std::string invocation_of(const std::string& name) {
  std::error_code error;
  const auto id = std::filesystem::read_symlink("/run/systemd/units/invocation:" + name, error);
  return error ? "" : "INVOCATION_ID=" + id.string();
}

std::string unit_of(const std::string& group) {
  const std::string name = base_name(group);
  return name.starts_with('_') ? name.substr(1) : name;
}

}  // namespace holdfast::units
