// holdfast-monitor: runs resource plug-ins in a process of their own. Started by holdfastd.
//   --fd N [--name NAME] [--watchdog DEVICE SECONDS]   the inherited socket to the service
//   --sweep [--patience SECONDS] DIR…   remove what killed monitors left, then exit
//   --preflight QUESTION ANSWER   what would keep this node from taking resources? (preflight.h)
//   --look QUESTION ANSWER   how does it see the cluster's disks and networks? (look.h)
//   --exercise QUESTION ANSWER   its part when two nodes try the reservations of a disk (exercise_disk.h)
//   --probe FILE.so  try a plug-in, print its type or what is wrong with it
//   --test FILE.so CYCLES LIMIT_MS [NAME=VALUE…]   does it keep to the contract? (conformance.h)
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/process/locked_memory.h"
#include "check/probes/fencing.h"
#include "check/probes/inspection.h"
#include "check/probes/preflight.h"
#include "monitor/main_loop.h"
#include "monitor/plugin_test/conformance.h"
#include "monitor/runtime/plugin.h"
#include "monitor/sweep_folders.h"

namespace {

struct Options {
  long fd = -1;
  holdfast::monitor::WatchdogOptions watchdog;
};

// The name of a monitor is for people who look at the list of processes.
bool read_options(int argc, char** argv, Options* options) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  for (size_t i = 0; i < words.size();) {
    const size_t left = words.size() - i - 1;
    if (words[i] == "--fd" && left >= 1) {
      char* end = nullptr;
      options->fd = strtol(words[i + 1].c_str(), &end, 10);
      if (*end != 0) return false;
      i += 2;
    } else if (words[i] == "--name" && left >= 1) {
      i += 2;
    } else if ((words[i] == "--watchdog" || words[i] == "--watchdog-later") && left >= 2) {
      options->watchdog = {words[i + 1], holdfast::Duration::seconds(atoi(words[i + 2].c_str())),
                           words[i] == "--watchdog-later"};
      i += 3;
    } else {
      return false;
    }
  }
  return options->fd >= 3;
}

int sweep_main(std::vector<std::string> words) {
  using namespace holdfast;
  Duration patience = monitor::command_patience_default;
  if (words.size() >= 2 && words[0] == "--patience") {
    patience = Duration::seconds(atoi(words[1].c_str()));
    words.erase(words.begin(), words.begin() + 2);
  }
  return monitor::sweep_folders(words, patience);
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
  using namespace holdfast::monitor;
  std::string verb = argc >= 3 ? argv[1] : "";
  if (verb == "--probe" && argc == 3) return probe_main(argv[2]);
  if (verb == "--test") return conformance_main(std::vector<std::string>(argv + 2, argv + argc));
  if (verb == "--preflight" && argc == 4) return preflight_main(argv[2], argv[3]);
  if (verb == "--look" && argc == 4) return look_main(argv[2], argv[3]);
  if (verb == "--exercise" && argc == 4) return exercise_main(argv[2], argv[3]);
  if (verb == "--sweep") return sweep_main(std::vector<std::string>(argv + 2, argv + argc));
  Options options;
  if (!read_options(argc, argv, &options)) {
    fprintf(stderr,
            "usage: holdfast-monitor --fd N [--name NAME] [--watchdog[-later] DEVICE SECONDS] | --sweep "
            "[--patience "
            "SECONDS] "
            "STATE_DIR… | --preflight QUESTION ANSWER | --look QUESTION ANSWER | --exercise QUESTION ANSWER "
            "| --probe PLUGIN.so | --test PLUGIN.so CYCLES LIMIT_MS "
            "[NAME=VALUE…]\n");
    return exit_usage;
  }
  // The grant of the write gates is for this process alone, not for the programs that it starts.
  fcntl(gate_descriptor, F_SETFD, FD_CLOEXEC);
  // It outlives the service on purpose (no PR_SET_PDEATHSIG): somebody must end the resources of a dead
  // service.
  setsid();
  signal(SIGPIPE, SIG_IGN);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  widen_futex_hash();
  mallopt(M_TRIM_THRESHOLD, 1 << 20);
  // Without these rights it works all the same, only later under load or memory pressure.
  if (const auto locked = holdfast::lock_memory(); !locked)
    fprintf(stderr, "holdfast-monitor: %s, ignoring\n", locked.error().text().c_str());
  if (!holdfast::make_real_time()) perror("holdfast-monitor: cannot get real-time priority, ignoring");
  MainLoop loop(static_cast<int>(options.fd), std::move(options.watchdog));
  _exit(loop.run());  // threads may hang in plug-ins: no destructors
}
