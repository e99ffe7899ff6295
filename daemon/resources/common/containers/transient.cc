#include "resources/common/containers/transient.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/strings.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/containers/who.h"

namespace holdfast::units {
namespace {

constexpr Duration request_timeout = Duration::seconds(4);
constexpr Duration removal_timeout = Duration::seconds(2);
constexpr size_t output_bytes_max = 400;

std::string unit_file(const std::string& name) {
  return "/run/systemd/transient/" + name;
}

bool is_transient(const std::string& name) {
  return access(unit_file(name).c_str(), F_OK) == 0;
}

// The instances of a template have their own slice.
std::string default_slice(const std::string& name) {
  const size_t at = name.find('@');
  if (at == std::string::npos) return "system.slice";
  return "system-" + join(split(name.substr(0, at), '-'), "\\x2d") + ".slice";
}

std::optional<std::string> search_slices(const std::string& name) {
  std::vector<std::string> slices = {ControlGroup::root()};
  while (!slices.empty()) {
    const ControlGroup slice = ControlGroup::at(slices.back());
    slices.pop_back();
    for (const auto& path : slice.below()) {
      if (unit_of(path) == name) return path;
      if (path.ends_with(".slice")) slices.push_back(path);
    }
  }
  return std::nullopt;
}

// The command also names the transient timer, path and socket units that start the services.
std::vector<std::string> systemctl_command(std::vector<std::string> words,
                                           const std::vector<std::string>& services) {
  words.insert(words.begin(), "systemctl");
  words.insert(words.end(), {"--job-mode=ignore-dependencies", "--"});
  for (const auto& service : services) {
    for (const char* type : {".timer", ".path", ".socket"})
      if (const std::string trigger = service.substr(0, service.rfind('.')) + type; is_transient(trigger))
        words.push_back(trigger);
    words.push_back(service);
  }
  return words;
}

}  // namespace

std::optional<TransientService> find_transient_service(const std::string& name) {
  struct stat file {};
  // The file is empty until systemd has loaded the unit.
  if (stat(unit_file(name).c_str(), &file) != 0 || file.st_size == 0) return std::nullopt;
  return TransientService{file.st_ino,
                          Duration::seconds(file.st_mtim.tv_sec) + Duration{file.st_mtim.tv_nsec}};
}

Duration earliest_creation(uint64_t start_ticks) {
  const Duration now = read_clock(CLOCK_REALTIME_COARSE);  // the clock of file times
  const Duration boot = now - read_clock(CLOCK_BOOTTIME);
  const Duration tick = Duration::seconds(1) / sysconf(_SC_CLK_TCK);
  return boot + tick * (static_cast<int64_t>(start_ticks) - 1);  // A file's time can be one tick behind.
}

std::string group_of_transient_service(const std::string& name) {
  std::string slice = default_slice(name);
  for (const auto& line : read_lines(unit_file(name)))
    if (line.starts_with("Slice=")) slice = line.substr(line.find('=') + 1);
  const std::string predicted =
      ControlGroup::root() + group_in_slice(slice, name.starts_with('_') ? "_" + name : name);
  // A drop-in can override the slice, and systemd prefixes some names.
  return ControlGroup::at(predicted).exists() ? predicted : search_slices(name).value_or(predicted);
}

Status request_service_stop(const std::string& service) {
  HOLDFAST_TRY(const auto ran,
               run_program(systemctl_command({"stop", "--no-block"}, {service}), request_timeout));
  if (ran.exit_code == 0 || !find_transient_service(service)) return {};
  return fail(ErrorCode::busy, fmt::format("systemctl exited with {}: {}", ran.exit_code,
                                           in_one_line(trim(ran.output), output_bytes_max)));
}

void remove_transient_services(const std::vector<std::string>& services) {
  if (services.empty()) return;
  for (const auto& command :
       {systemctl_command({"stop"}, services), systemctl_command({"reset-failed"}, services)}) {
    // The exit status is useless, because systemctl also fails for a unit that is already gone.
    if (const auto ran = run_program(command, removal_timeout); !ran)
      fprintf(stderr, "holdfast-monitor: Cannot run '%s': %s, ignoring\n", join(command, " ").c_str(),
              ran.error().text().c_str());
  }
}

}  // namespace holdfast::units
