// holdfast-monitor: runs resource plug-ins in a process of their own. Started by holdfastd.
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/process/locked_memory.h"
#include "base/process/small_thread_caches.h"
#include "check/probes/fencing.h"
#include "check/probes/inspection.h"
#include "check/probes/preflight.h"
#include "monitor/main_loop.h"
#include "monitor/plugin_test/conformance.h"
#include "monitor/runtime/plugin.h"
#include "monitor/sweep_folders.h"

namespace {

using namespace holdfast::monitor;
using holdfast::Duration;

// Runs a one-shot mode and returns its exit status, or returns nullopt if this process is to be a monitor.
std::optional<int> run_command_line(int argc, char** argv, int* socket, WatchdogOptions* watchdog) {
  std::string name, plugin;
  std::pair<std::string, int> device;
  std::pair<std::string, std::string> files;
  std::tuple<std::string, int, int> test;
  std::vector<std::string> rest;
  int64_t command_timeout_s = command_patience_default.ms() / 1000;
  CLI::App app("Run resource plug-ins for holdfastd");
  auto* mode = app.add_option_group("Modes")->require_option(1);
  mode->add_option("--fd", *socket, "Serve holdfastd on this socket")->check(CLI::Range(3, INT_MAX));
  mode->add_flag("--sweep")->description("Clean up the state directories in ARGUMENTS");
  mode->add_option("--preflight", files, "Check whether resources could start: QUESTION ANSWER");
  mode->add_option("--look", files, "Inspect disks and networks: QUESTION ANSWER");
  mode->add_option("--exercise", files, "Take part in a fencing test: QUESTION ANSWER");
  mode->add_option("--probe", plugin, "Load a plug-in and print its type");
  mode->add_option("--test", test, "Test a plug-in with the parameters in ARGUMENTS: FILE CYCLES TIMEOUT_MS");
  app.add_option("--name", name, "Show this name in the process list");
  app.add_option("--watchdog", device, "Arm a watchdog: DEVICE SECONDS");
  app.add_option("--watchdog-later", device, "Arm the watchdog when holdfastd requests it");
  app.add_option("--patience", command_timeout_s, "Limit each stop command of --sweep, in seconds");
  app.add_option("ARGUMENTS", rest);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : exit_usage;
  }
  if (mode->count("--sweep") != 0)
    return rest.empty() ? exit_usage : sweep_folders(rest, Duration::seconds(command_timeout_s));
  if (mode->count("--preflight") != 0) return preflight_main(files.first, files.second);
  if (mode->count("--look") != 0) return look_main(files.first, files.second);
  if (mode->count("--exercise") != 0) return exercise_main(files.first, files.second);
  if (mode->count("--probe") != 0) return probe_main(plugin);
  if (const auto& [file, cycles, ms] = test; mode->count("--test") != 0)
    return conformance_main(file, cycles, Duration::milliseconds(ms), rest);
  *watchdog = {device.first, Duration::seconds(device.second), app.count("--watchdog-later") != 0};
  return std::nullopt;
}

// Since Linux 6.17 a process has a table of futexes of its own, as small as 16 slots, and each wake-up walks
// past all sleepers of its slot: here one for each resource. Older kernels refuse, and need nothing.
void widen_futex_hash() {
  constexpr int futex_hash = 78;  // PR_FUTEX_HASH, which older headers lack
  constexpr unsigned long set_slots = 1, slots = 1024;
  prctl(futex_hash, set_slots, slots, 0UL, 0UL);
}

}  // namespace

int main(int argc, char** argv) {
  int socket = -1;
  WatchdogOptions watchdog;
  if (const auto status = run_command_line(argc, argv, &socket, &watchdog)) return *status;
  // The grant of the write gates is for this process alone, not for the programs that it starts.
  fcntl(gate_descriptor, F_SETFD, FD_CLOEXEC);
  // It outlives the service on purpose (no PR_SET_PDEATHSIG): somebody must end the resources of a dead
  // service.
  setsid();
  signal(SIGPIPE, SIG_IGN);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  widen_futex_hash();
  holdfast::unset_small_thread_cache_variables();
  mallopt(M_TRIM_THRESHOLD, 1 << 20);
  // Without these rights it works all the same, only later under load or memory pressure.
  if (const auto locked = holdfast::lock_memory(); !locked)
    fprintf(stderr, "holdfast-monitor: %s, ignoring\n", locked.error().text().c_str());
  if (!holdfast::make_real_time()) perror("holdfast-monitor: Cannot get real-time priority, ignoring");
  MainLoop loop(socket, std::move(watchdog));
  _exit(loop.run());  // threads may hang in plug-ins: no destructors
}
