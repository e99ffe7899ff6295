#include "monitor/plugin_test/conformance.h"

#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/text/counted.h"
#include "base/time/clock.h"
#include "monitor/plugin_test/trial.h"
#include "monitor/runtime/monitor.h"

namespace holdfast::monitor {
namespace {

// What resource.h asks for.
constexpr int64_t looks_alive_us = 5'000, is_alive_us = 300'000, terminate_us = 1'000'000;
// A call that ran beside terminate is given up after this (resource_end.cc).
constexpr Duration settle_timeout = Duration::milliseconds(500);
constexpr Duration cycles_max = Duration::seconds(60);
constexpr int warm_up = 10;
constexpr size_t heap_noise = 32;  // bytes a cycle

struct Usage {
  size_t descriptors = 0, threads = 0, heap = 0, processes = 0;
};

// What iscsi/transports/helper_spawner.h keeps for the next disk.
bool is_of_the_library(const ProcessInfo& process) {
  return process.command == "holdfast-spawn" || (process.command == "holdfast-scsi" && process.state == 'Z');
}

Usage usage() {
#if __GLIBC_PREREQ(2, 33)
  const auto memory = mallinfo2();
#else
  const auto memory = mallinfo();
#endif
  Usage out{entries_of("/proc/self/fd").size(), entries_of("/proc/self/task").size(),
            static_cast<size_t>(memory.uordblks) + static_cast<size_t>(memory.hblkhd), 0};
  for (const auto& thread : entries_of("/proc/self/task")) {
    std::ifstream children(thread / "children");
    for (pid_t pid; children >> pid;)
      if (const auto child = read_process(pid); child && !is_of_the_library(*child)) ++out.processes;
  }
  return out;
}

std::string tell(const Trial::Answer& answer) {
  return answer.text.empty() ? "result " + std::to_string(answer.code) : answer.text;
}

class Conformance {
 public:
  Conformance(const Plugin& plugin, Findings& findings, const Trial::Parameters& parameters,
              const std::string& state_dir)
      : plugin_(plugin),
        f_(findings),
        bare_(plugin, findings, {}, state_dir),
        trial_(plugin, findings, parameters, state_dir) {}

  void run(int cycles) {
    f_.check("name", [&] { name(); });
    f_.check("open without parameters", [&] { open_bare(); });
    if (!need("open", trial_.open())) return;
    f_.check("terminate what never was online", [&] { terminate_twice(); });
    if (!need("online", trial_.online())) return;
    f_.check("event descriptor", [&] { event_descriptor(); });
    f_.check("looks_alive", [&] { expect(trial_.looks_alive()); });
    f_.check("is_alive", [&] { expect(trial_.is_alive()); });
    f_.check("hold and release", [&] { hold(); });
    f_.check("offline", [&] { expect(trial_.offline()); });
    f_.check("online again", [&] {
      expect(trial_.online());
      expect(trial_.is_alive());
    });
    f_.check("terminate, twice", [&] { terminate_twice(); });
    f_.check("terminate beside online", [&] { race(); });
    f_.check("unknown control verb", [&] { control(); });
    f_.check("close", [&] {
      trial_.close();
      nothing_left();
    });
    f_.check("nothing leaks", [&] { cycle(cycles); });
    f_.check("looks_alive within 5 ms", [&] { in_time("looks_alive", looks_alive_us); });
    f_.check("is_alive within 300 ms", [&] { in_time("is_alive", is_alive_us); });
    f_.check("terminate within 1 s", [&] { in_time("terminate", terminate_us); });
  }

 private:
  void expect(const Trial::Answer& answer) {
    if (!answer.ok()) f_.failed(tell(answer));
  }
  // Without it the rest makes no sense.
  bool need(const char* check, const Trial::Answer& answer) {
    f_.check(check, [&] {
      if (!answer.ok())
        f_.failed(
            fmt::format("{}. The other checks were skipped. Set the parameters with --set", tell(answer)));
    });
    return answer.ok();
  }

  void name() {
    const std::string type = plugin_.table->type, file = std::filesystem::path(plugin_.path).stem();
    if (type != file) f_.failed(fmt::format("the file must be called {}.so", type));
    if (type.empty() || type.size() > 64 || type.find_first_of("/, ") != std::string::npos)
      f_.failed(fmt::format("'{}' is not a valid type name", type));
    if (plugin_.table->description == nullptr || plugin_.table->description[0] == 0)
      f_.noted("the plug-in has no description");
  }

  void open_bare() {
    const auto answer = bare_.open();
    if (answer.ok())
      bare_.close();
    else if (answer.text.size() < 10)
      f_.failed(fmt::format("the error message is too short to explain the cause: '{}'", answer.text));
  }

  void terminate_twice() {
    for (int i = 0; i < 2; ++i) expect(trial_.terminate());
  }

  void event_descriptor() {
    const int fd = trial_.event_fd();
    if (fd < 0) return f_.noted("the plug-in has no event descriptor, so only polling detects failures");
    pollfd p{fd, POLLIN, 0};
    if (fcntl(fd, F_GETFD) < 0)
      f_.failed(fmt::format("descriptor {} is not open", fd));
    else if (poll(&p, 1, 0) > 0)
      f_.failed("the descriptor already signals a failure");
  }

  void hold() {
    if (!plugin_.unguarded()) return f_.skipped("the type is fenced by reservations");
    expect(trial_.hold());
    expect(trial_.release());
    expect(trial_.is_alive());
  }

  void race() {
    for (int ms : {0, 1, 5, 20}) {
      const auto race = trial_.terminate_beside_online(Duration::milliseconds(ms));
      expect(race.terminate);
      if (race.online_took > Duration::milliseconds(ms) + settle_timeout)
        f_.noted(fmt::format("online continued for {} ms after the cancellation. Check host->cancelled in it",
                             race.online_took.ms()));
    }
    expect(trial_.online());
    expect(trial_.offline());
  }

  void control() {
    if (plugin_.table->control == nullptr) return f_.skipped("the plug-in has no control verbs");
    if (trial_.control("no-such-verb").ok()) f_.noted("the plug-in accepts an unknown verb");
  }

  void nothing_left() {
    for (const auto& note : trial_.noted_for_sweep())
      f_.failed(fmt::format("an entry remains in the cleanup record: {}", note));
    if (const size_t left = usage().processes; left > 0)
      f_.failed(
          fmt::format("{} {} still running or not reaped", left, left == 1 ? "process is" : "processes are"));
  }

  void one_cycle() {
    expect(trial_.open());
    expect(trial_.online());
    expect(trial_.looks_alive());
    expect(trial_.is_alive());
    expect(trial_.offline());
    trial_.close();
  }

  void cycle(int cycles) {
    const Instant until = uptime_now() + cycles_max;
    for (int i = 0; i < warm_up && uptime_now() < until; ++i) one_cycle();
    const Usage before = usage();
    int done = 0;
    for (; done < cycles && uptime_now() < until; ++done) one_cycle();
    Usage after = usage();
    for (int i = 0; i < 100 && after.threads > before.threads; ++i, after = usage()) usleep(10'000);
    if (done == 0) return f_.skipped("a cycle takes too long");
    const std::string in = " in " + counted(done, "cycle");
    const auto grown = [&](size_t from, size_t to, const char* what) {
      if (to > from) f_.failed(std::to_string(to - from) + " " + what + in);
    };
    grown(before.descriptors, after.descriptors, "descriptors leaked");
    grown(before.threads, after.threads, "threads leaked");
    grown(before.processes, after.processes, "processes leaked");
    if (after.heap > before.heap + heap_noise * static_cast<size_t>(done))
      f_.failed(fmt::format("{} bytes of memory leaked in each cycle",
                            (after.heap - before.heap) / static_cast<size_t>(done)));
  }

  void in_time(const char* entry, int64_t limit_us) {
    auto times = trial_.times(entry);
    if (times.empty()) return f_.skipped("the function was not called");
    std::sort(times.begin(), times.end());
    const int64_t median = times[times.size() / 2], worst = times.back();
    if (median > limit_us)
      f_.failed(fmt::format("the median call takes {} µs", median));
    else if (worst > limit_us)
      f_.noted(fmt::format("the slowest call took {} µs", worst));
  }

  const Plugin& plugin_;
  Findings& f_;
  Trial bare_, trial_;
};

}  // namespace

int conformance_main(const std::string& file, int cycles, Duration timeout,
                     const std::vector<std::string>& arguments) {
  Findings findings(timeout);
  Trial::Parameters parameters;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const size_t equals = arguments[i].find('=');
    if (equals == std::string::npos) return exit_usage;
    parameters.emplace_back(arguments[i].substr(0, equals), arguments[i].substr(equals + 1));
  }
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // as a monitor: what a plug-in starts stays its own
  char state_dir[] = "/tmp/holdfast-test-XXXXXX";
  if (mkdtemp(state_dir) == nullptr) return exit_usage;
  Result<Plugin> plugin = fail(ErrorCode::internal, "");
  findings.check("interface", [&] {
    plugin = load_plugin(file);
    if (!plugin) findings.failed(plugin.error().text());
  });
  if (plugin) Conformance(*plugin, findings, parameters, state_dir).run(cycles);
  if (const Status removed = remove_tree(state_dir); !removed)
    fprintf(stderr, "%s\n", removed.error().text().c_str());
  _exit(findings.good() ? 0 : 1);  // no destructors of the plug-in
}

}  // namespace holdfast::monitor
