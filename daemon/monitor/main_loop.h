// The main loop of a resource monitor process: the socket to the service, timers and signals around what
// monitor.h decides.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/io/local_socket.h"
#include "base/threads/thread_pool.h"
#include "monitor/event_watch.h"
#include "monitor/frames.h"
#include "monitor/runtime/monitor.h"
#include "monitor/watchdog.h"

namespace holdfast::monitor {

// The inherited grant of the write gates, if the node has any.
constexpr int gate_descriptor = 4;

struct WatchdogOptions {
  std::string device;  // empty: none
  Duration timeout;
  // Not before the service says so: an earlier life left something, and the watchdog that it left armed is to
  // reset this machine unless that has ended, or the cluster takes this node in.
  bool later = false;
};

class MainLoop final : private MonitorPorts {
 public:
  // The watchdog is petted as long as the service is in charge, and while this monitor ends its resources
  // within their limit; it stays armed when something is left, here or in the other monitors.
  MainLoop(int socket_fd, WatchdogOptions watchdog);
  ~MainLoop() override;
  // Returns the exit status. The caller leaves by _exit: lanes may hang in plug-ins.
  int run();

 private:
  // MonitorPorts
  void send(const FromMonitor& message) override;
  std::unique_ptr<SerialExecutor> make_executor(const std::string& name, bool urgent) override;
  const Plugin* loaded_plugin(const std::string& type) override { return plugins_->loaded(type); }
  Result<const Plugin*> find_plugin(const std::string& type) override { return plugins_->find(type); }
  bool others_ended() override;
  Status watch(const Resource& resource) override {
    return events_.set(resource.name(), resource.online_number(), resource.event_fd());
  }

  void tell_unwatched();
  void look(Instant now);
  void wait_for_events();
  void receive(Instant now);
  void await_next_service(Instant now);
  void hand_over(Instant now);
  Status hello(const Hello& hello, Instant now);
  Status take_state_dir(const std::string& directory);
  void end(Exit status, const std::string& why, Instant now);
  void arm_timer(Instant at);
  void flush();

  FrameSocket socket_;
  int timer_fd_;
  int signal_fd_;
  int lock_fd_ = -1;
  std::string state_dir_;
  LoopQueue inbox_;
  EventWatch events_;
  std::optional<ThreadPool> urgent_;  // for terminate, hold and release of all resources
  std::unique_ptr<Ledger> ledger_;
  std::unique_ptr<PluginTable> plugins_;
  const WatchdogOptions watch_;
  std::unique_ptr<Watchdog> watchdog_;
  std::unique_ptr<Monitor> monitor_;  // from Hello on
  bool connected_ = true;
  std::optional<Descriptor> listener_;  // in a maintenance, for the next life of the service
  const Instant begun_;
  Instant reap_at_;
  std::optional<int> result_;  // when it ends before Hello
};

}  // namespace holdfast::monitor
