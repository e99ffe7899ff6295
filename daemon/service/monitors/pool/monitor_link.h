// MonitorLink: the life of one resource monitor as seen from the service: starts it, notices its end and that
// it hangs, has what it left swept, and starts it again.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/time/backoff.h"
#include "core/cluster/event.h"
#include "service/monitors/pool/monitor_host.h"

namespace holdfast {

class MonitorLink {
 public:
  struct Handlers {
    // MonitorStarted, MonitorSaid, MonitorDied.
    std::function<void(core::Event)> tell;
    // Before its death is told: what could not be ended lies in this folder.
    std::function<void(const std::string& folder, const std::vector<core::Left>&)> left;
    // After an `unswept` death: it is swept.
    std::function<void()> swept;
    std::function<void(const std::string&)> trace;
    // It cannot arm its watchdog, and why.
    std::function<void(const std::string&)> unwatched;
  };
  // Destroying it ends the link; a monitor that still runs terminates its resources by itself then.
  MonitorLink(MonitorHost& host, MonitorLinkConfig config, Handlers handlers);

  // Starts the monitor; it is started again after each death, with a back-off.
  void start();
  // Instead of that. Nothing is told: the core begins with it.
  void adopt(const monitor::Handover& handover);
  void send(const monitor::ToMonitor& message);
  // Arms the watchdog that was to wait for this, in this monitor and those after it.
  void watch();
  // Orderly: every resource is terminated, then `done`; one that does not end in time is killed and swept.
  void shutdown(std::function<void(const std::vector<core::Left>&)> done);

 private:
  struct Resting {  // not begun, or until it is started again
    Pending start;
  };
  // What is known of one life.
  struct Story {
    Instant greeted_at;
    monitor::FaultingPlugin faulting_plugin;  // the call in which a plug-in crashed or hung
    std::string hung;                         // why it was killed
  };
  struct Running {
    std::unique_ptr<MonitorProcess> process;
    Story story;
    Instant asked_at;     // whether it runs
    int unanswered = -1;  // grants since then; -1: it has answered
    Pending look, time_limit;
  };
  struct Burying {
    Story story;
    Pending burial;
  };
  struct Unswept {  // no monitor runs beside what nobody has swept
    Pending next;
    bool sweeping = false;
  };
  struct Over {};

  void heard(const monitor::FromMonitor& message);
  void ask_whether_it_runs(Running& running);
  void kill(Running& running);
  void look_for_its_end(Running& running);
  void died();
  void buried(const MonitorHost::ReapResult& burial);
  core::MonitorDied death(const Story& story, const MonitorHost::ReapResult& burial) const;
  void sweep_later();
  void swept(const Result<FailedStopsByDirectory>& found);
  void keep(const FailedStopsByDirectory& found);
  void start_later();
  void finish();

  MonitorHost& host_;
  MonitorLinkConfig config_;
  const Handlers handlers_;
  std::variant<Resting, Running, Burying, Unswept, Over> state_;
  Backoff before_start_, before_sweep_ = core::pause_between_sweeps;
  std::vector<core::Left> left_;  // of the last one that ended
  std::function<void(const std::vector<core::Left>&)> shutdown_done_;
};

}  // namespace holdfast
