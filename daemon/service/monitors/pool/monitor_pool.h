// MonitorPool: all resource monitors of this node: the shared one, which always runs, and those that the core
// wants beside it (core/failover/executor/local_monitors.h). Each has a state folder of its own and does not
// notice what becomes of the others.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "service/monitors/pool/leftovers.h"
#include "service/monitors/pool/monitor_link.h"

namespace holdfast {

class MonitorPool {
 public:
  struct Handlers {
    // All that the core hears of monitors: MonitorStarted, MonitorSaid, MonitorDied, LeftSwept.
    std::function<void(core::Event)> tell;
    std::function<void(const std::string&)> trace;
    std::function<void(const std::string& why)> unwatched;
  };
  // `config` is that of the shared one; the others differ in name and folder, and leave the watchdog to it.
  // `left`: what could not be ended of earlier lives. Then the watchdog waits for watch().
  MonitorPool(MonitorHost& host, MonitorLinkConfig config, FailedStopsByDirectory left, Handlers handlers);

  // `adopted`: those that run already.
  void start(const std::vector<monitor::Handover>& adopted);
  void watch() { shared_.watch(); }
  // Exactly these run beside the shared one. Who is left out ends in an orderly way.
  void run(const std::set<std::string>& names);
  // A grant goes to all, an order to the monitor that it names.
  void send(const monitor::ToMonitor& message);
  // Orderly, the shared one last: it answers for the others towards the watchdog, and usually has the disks.
  void shutdown(std::function<void()> done);

  std::vector<core::Left> left() const { return leftovers_.all(); }

 private:
  struct Member {
    std::unique_ptr<MonitorLink> link;
    bool ending = false, wanted_again = false;
    Pending retired;
  };
  MonitorLink& add(const std::string& name);
  void retire(const std::string& name);
  void retired(const std::string& name, const std::vector<core::Left>& left);
  MonitorLink::Handlers handlers_for(const std::string& name);
  void finish_shutdown();

  MonitorHost& host_;
  const MonitorLinkConfig config_;
  const Handlers handlers_;
  Leftovers leftovers_;
  MonitorLink shared_;
  std::map<std::string, Member> others_;
  bool stopping_ = false;
  std::function<void()> shutdown_done_;
};

}  // namespace holdfast
