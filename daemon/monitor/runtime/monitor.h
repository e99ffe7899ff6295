// What a resource monitor decides: the lease, its resources, and their end when the service is gone or
// silent. See docs/internals/protocols/monitor.md.
//
// It has no socket, thread or clock of its own: main_loop.h gives it those of a process, the simulator
// virtual ones.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "monitor/runtime/resource.h"
#include "monitor/runtime/start_queue.h"
#include "monitor/runtime/watchdog_feeder.h"

namespace holdfast::monitor {

// Exit statuses, so that the service's log says why a monitor ended.
enum Exit : int {
  exit_orderly = 0,
  exit_usage = 2,
  exit_socket_closed = 10,
  exit_silence = 11,
  exit_protocol = 12,
  exit_signal = 13,
  exit_incomplete = 20,  // something could not be ended; the sweep file names it
  exit_deadlock = 21,    // a plug-in does not return from a call
};

// Of starts, and of what lanes have posted: then it is the lease's turn again.
inline constexpr Duration work_slice = Duration::milliseconds(2);

// What a monitor has of its process.
class MonitorPorts {
 public:
  virtual ~MonitorPorts() = default;
  virtual void send(const FromMonitor& message) = 0;
  virtual std::unique_ptr<SerialExecutor> make_executor(const std::string& name, bool urgent) = 0;
  // Its event descriptor may be another one, or none. Errors: those of EventWatch.
  virtual Status watch(const Resource& resource) = 0;
  // The plug-in of a type; null: it has to be found first, which may take seconds and runs on a lane.
  virtual const Plugin* loaded_plugin(const std::string& type) = 0;
  virtual Result<const Plugin*> find_plugin(const std::string& type) = 0;
  // Asked at the end: false while this process has to wait for the other monitors of the node, since it is
  // the one that pets the watchdog.
  virtual bool others_ended() = 0;
};

class Monitor {
 public:
  Monitor(MonitorPorts& ports, LoopQueue& inbox, Ledger& ledger, StartQueue starts, const Hello& hello,
          Instant now, const WatchdogSettings& watchdog = {});
  ~Monitor();

  void receive(ToMonitor message, Instant now);
  // After the lease was judged: some of the starts that wait for their turn.
  void begin_starts();
  // The socket is closed. That ends everything, at once or when the maintenance is over.
  void service_gone(const std::string& why, Instant now);
  // A later life of the service may take it over, once this one is gone.
  bool can_outlive_service(Instant now) const { return !ending_ && now < lease_.prolonged_until(); }
  // To such a life, which is its service from here on. Nothing: it waits for none.
  std::optional<Handover> hand_over(Instant now);
  // At each wake-up, before anything is begun: the process may have been stopped for long.
  void check_time(Instant now);
  Instant next_deadline(Instant now) const;
  // Its event descriptor is readable.
  void event_fired(const std::string& resource, Instant now);
  // Ends all resources, and then the monitor.
  void end(Exit status, const std::string& why, Instant now);
  // Its exit status, when everything has ended or cannot be awaited any more.
  std::optional<int> result() const { return result_; }

  const Lease& lease() const { return lease_; }

 private:
  void obey(const ToMonitor& message, Instant now);
  void grant(const Grant& grant, Instant now);
  void obey_reset_request(const ResetRequest& request, Instant now);
  void order(const Order& order, Instant now);
  void load(const std::string& resource, const std::string& type);
  SerialExecutor& loader();
  void refuse(const Order& order, uint32_t error, const std::string& why);
  Instant alone_until() const;
  void pump_ending(Instant now);
  void tick(const std::string& name, Instant now);
  void look_for_deadlock(Resource& resource, Instant now);
  void log(uint32_t priority, const std::string& resource, const std::string& text);

  MonitorPorts& ports_;
  LoopQueue& inbox_;
  const Hello hello_;
  const Identity identity_;
  const bool steered_clock_;  // of the service, which is of an older release
  Duration silence_;
  Lease lease_;
  Dependencies around_;
  std::map<std::string, std::shared_ptr<Resource>> resources_;
  // Orders of resources whose plug-in is being loaded: a plug-in that hangs then must not stop this loop.
  std::map<std::string, std::vector<Order>> loading_;
  std::unique_ptr<SerialExecutor> loader_;
  StartQueue starts_;
  WatchdogFeeder watchdog_;

  bool lapsed_ = true;  // no lease yet: nothing to hold
  Instant last_frame_;
  bool orphaned_ = false;  // it waits for the next life of the service

  struct Ending {
    Exit status;
    std::string why;
    Instant started, stage_started;
    std::string stage;  // resource being waited for
  };
  std::optional<Ending> ending_;
  std::optional<int> result_;
};

}  // namespace holdfast::monitor
