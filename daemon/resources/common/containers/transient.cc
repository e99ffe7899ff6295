#include "resources/common/containers/transient.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/strings.h"
#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {
namespace {

constexpr Duration removal_timeout = Duration::seconds(2);

std::string unit_file(const std::string& name) {
  return "/run/systemd/transient/" + name;
}

bool is_transient(const std::string& name) {
  return access(unit_file(name).c_str(), F_OK) == 0;
}

bool was_written_since(const std::string& path, uint64_t ticks) {
  struct stat file {};
  if (stat(path.c_str(), &file) != 0) return false;
  const Duration boot = read_clock(CLOCK_REALTIME) - read_clock(CLOCK_BOOTTIME);
  const Duration written = Duration::seconds(file.st_mtim.tv_sec) + Duration{file.st_mtim.tv_nsec} - boot;
  const Duration tick = Duration::seconds(1) / sysconf(_SC_CLK_TCK);
  return written + tick >= tick * static_cast<int64_t>(ticks);  // A file's time can be one tick behind.
}

// The instances of a template have their own slice.
std::string default_slice(const std::string& name) {
  const size_t at = name.find('@');
  if (at == std::string::npos) return "system.slice";
  return "system-" + join(split(name.substr(0, at), '-'), "\\x2d") + ".slice";
}

}  // namespace

bool is_transient_service(const std::string& name) {
  return name.ends_with(".service") && is_transient(name);
}

std::optional<std::string> group_of_transient_service(const std::string& name, uint64_t since_ticks) {
  const auto lines = read_lines(unit_file(name));  // empty until systemd has loaded the unit
  if (lines.empty() || ControlGroup::root().empty() || !was_written_since(unit_file(name), since_ticks))
    return std::nullopt;
  std::string slice = default_slice(name);
  for (const auto& line : lines)
    if (line.starts_with("Slice=")) slice = line.substr(line.find('=') + 1);
  return ControlGroup::root() + group_in_slice(slice, name);
}

std::vector<std::string> with_triggers(const std::string& service) {
  std::vector<std::string> out;
  for (const char* type : {".timer", ".path", ".socket"})
    if (const std::string trigger = service.substr(0, service.rfind('.')) + type; is_transient(trigger))
      out.push_back(trigger);
  out.push_back(service);
  return out;
}

void remove_transient_services(const std::vector<std::string>& units) {
  std::vector<std::string> names;
  for (const auto& unit : units)
    if (is_transient_service(unit))
      for (const auto& name : with_triggers(unit)) names.push_back(name);
  if (names.empty()) return;
  for (const char* verb : {"stop", "reset-failed"}) {
    std::vector<std::string> command = {"systemctl", "--job-mode=ignore-dependencies", verb, "--"};
    command.insert(command.end(), names.begin(), names.end());
    // The exit status is useless, because systemctl also fails for a unit that is already gone.
    if (const auto ran = run_program(command, removal_timeout); !ran)
      fprintf(stderr, "holdfast-monitor: Cannot run '%s': %s, ignoring\n", join(command, " ").c_str(),
              ran.error().text().c_str());
  }
}

}  // namespace holdfast::units
