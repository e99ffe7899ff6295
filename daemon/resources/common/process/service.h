// A service that an executable starts, stops and checks by verbs: what the types ocf-agent and script share.
//
// What the verbs leave running belongs to the resource: it is in a control group and carries a mark, so that
// it can be frozen and killed exactly. What they bring up that is no process (an address, a mount) only their
// own "stop" can end: it is run in every end, the one after a killed monitor included.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "resources/common/containers/outside.h"
#include "resources/common/process/action.h"
#include "resources/common/process/orphans.h"
#include "resources/common/process/output.h"
#include "resources/common/process/outside_warning.h"
#include "resources/common/process/process_tree.h"
#include "sdk/plugin.h"

namespace holdfast::program {

enum class Verb { start, stop, check };

// What becomes of it when the node's working lease lapses and another node may be about to start it.
enum class OnLapse {
  automatic,  // frozen when it has daemons, else stopped
  freeze,
  stop,
  keep,  // nothing: a reservation guards all that it has
};
// The property OnLeaseLapse.
Result<OnLapse> parse_on_lapse(const std::string& text);

// The result of a successful check when the service has no process left.
enum class OnNoProcess { ignore, warn, fail };

struct Call {
  std::vector<std::string> argv;
  std::vector<std::string> environment;
  Duration limit;
  std::string limit_name;  // environment entry that tells it the limit in ms; may be empty
  Duration every;          // of deeper checks: the time between two
  bool optional = false;   // of deeper checks: dropped with a warning if the executable rejects it
};

struct Plan {
  std::string what;  // subject of sentences: "ocf:heartbeat:nginx"
  Call start, stop;
  Call probe;                // the check before it is started
  std::vector<Call> checks;  // the usual one, then deeper ones
  // What an exit status means. Of a check `not_found` = it does not run, and invalid_argument, permission and
  // unsupported = it cannot run on this node as it is.
  std::function<Status(Verb, const ActionEnd&)> judge;
  OnLapse on_lapse = OnLapse::automatic;
  OnNoProcess on_no_process = OnNoProcess::ignore;
  std::string control_group = "auto";
};

// See resource.h for which functions may run beside which.
class Service : public sdk::Instance {
 public:
  ~Service() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int* event_fd) override;
  Result<sdk::Ended> offline() override;
  Result<sdk::Ended> terminate() override;
  // Not needed: the end of a daemon is noticed at once.
  Status looks_alive() override { return {}; }
  Status is_alive() override;
  Status hold() override;
  Status release() override;

 protected:
  explicit Service(sdk::Host host) : host_(host) {}
  virtual Result<Plan> plan(const sdk::Context& context) = 0;

  sdk::Host host_;

 private:
  using Lock = std::unique_lock<std::timed_mutex>;

  Status prepare(const sdk::Context& context, Plan plan);
  Status end_earlier();
  Status start();
  Status await_running(Instant until);
  Result<ActionEnd> run(Verb verb, const Call& call, Output& output, const KeepWaiting& keep_waiting);
  Status check(const Call& call, const KeepWaiting& keep_waiting);
  Status check_processes();
  Status stop(Duration limit, const KeepWaiting& keep_waiting);
  Result<sdk::Ended> stop_by_force();
  Status kill_all();
  void forget();

  Status admit(pid_t child, Verb verb);
  Status freeze(bool frozen);
  bool has_daemons() const;
  bool has_processes() const;
  bool frozen() const { return held_ && plan_->on_lapse != OnLapse::keep; }

  Lock try_lock_actions(Duration limit) const;
  Lock wait_for_action() const;
  void track_daemons(pid_t wrapper);
  void begin_watch();
  void watch();
  void end_watch();

  mutable std::timed_mutex actions_;  // one verb at a time; guards what follows
  std::unique_ptr<Output> output_;    // of "start": what it leaves running still writes to it
  std::vector<Instant> due_at_;       // for each of the plan's checks
  bool stop_failed_ = false;
  bool never_ran_ = false;  // Nothing shows that the service has run on this node since its last proven stop.
  bool is_missing_ = false;  // The last check answered "not installed" or "not configured".
  bool had_processes_ = false;
  std::unique_ptr<std::thread> watch_;

  // Guards what follows. Plan and tree change only with both: either will do to read them.
  std::mutex mutex_;
  std::shared_ptr<const Plan> plan_;  // null: nothing is active
  ProcessTree tree_;
  std::shared_ptr<Orphans> orphans_;
  std::shared_ptr<units::Outside> outside_;
  OutsideWarning warning_;
  pid_t action_ = 0;       // the verb that runs
  pid_t start_group_ = 0;  // process group of "start", once it was begun: who stays in it is no daemon
  bool running_ = false;
  bool had_daemons_ = false;  // after the start

  std::atomic<bool> held_ = false;
  std::atomic<bool> watching_ = false;
};

}  // namespace holdfast::program
