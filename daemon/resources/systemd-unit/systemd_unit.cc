// Resource type systemd-unit: runs a systemd service or timer. docs/reference/resource-types.md has its
// properties.
#include <unistd.h>
#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "base/io/fingerprint.h"
#include "base/published_names.h"
#include "base/time/clock.h"
#include "inspector.h"
#include "package_update.h"
#include "preflight.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/containers/freezer.h"
#include "resources/common/containers/outside.h"
#include "resources/common/containers/who.h"
#include "resources/common/process/outside_warning.h"
#include "resources/common/systemd/bus.h"
#include "resources/common/systemd/end.h"
#include "resources/common/systemd/latch.h"
#include "resources/common/systemd/needs.h"
#include "resources/common/systemd/words.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"
#include "timer.h"

namespace holdfast {
namespace {

// Questions to systemd: a check must not take long, an order may have to wait for a daemon-reload.
constexpr Duration check_patience = Duration::milliseconds(250);
constexpr Duration order_patience = Duration::seconds(20);
constexpr Duration state_timeout = Duration::seconds(2);
constexpr Duration files_every = Duration::seconds(30);
constexpr Duration end_limit = Duration::seconds(8);
constexpr Duration progress_every = Duration::milliseconds(1000);
// For what it has others start, such as containers: to be there, and to be gone.
constexpr Duration outside_start = Duration::seconds(30);
constexpr Duration outside_end = Duration::seconds(3);

class SystemdUnit : public sdk::Instance {
 public:
  static Result<std::unique_ptr<SystemdUnit>> open(sdk::Host host, const sdk::Context& context) {
    std::unique_ptr<SystemdUnit> made(new SystemdUnit(host));
    RETURN_IF_ERROR(made->configure(context));
    return made;
  }
  ~SystemdUnit() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int* event_fd) override {
    RETURN_IF_ERROR(configure(context));
    HOLDFAST_TRY(units::Unit unit, units::read_unit(name_, order_patience));
    RETURN_IF_ERROR(check_startable(unit, order_patience));
    const std::string timer = name_.ends_with(".timer") ? unit.name : "";
    if (!timer.empty()) {
      HOLDFAST_TRY(unit, startable_job(timer));
      auto provided = context.all_provided("Service", "systemd-unit");
      std::ranges::move(context.all_provided("IndirectService", "systemd-unit"),
                        std::back_inserter(provided));
      RETURN_IF_ERROR(check_started_units(timer, unit.name, std::move(provided), order_patience));
    }
    name_ = unit.name;  // systemd tells of its end by this one, not by an alias
    RETURN_IF_ERROR(check_data_directory(context, host_.pending("Checking the data directory.")));
    RETURN_IF_ERROR(take(unit, timer));
    RETURN_IF_ERROR(units::set_latch(name_, order_patience));
    if (!timer_.empty()) return start_timer();
    host_.publish("Service", name_);
    // Started before its group was complete, it may use what lies below a mount point instead of what is
    // mounted there.
    if (!units::has_ended(unit)) {
      host_.warn(fmt::format(
          "{} is already running outside the cluster. Restarting it under the control of the cluster.",
          name_));
      RETURN_IF_ERROR(units::stop_unit(name_, time_limit(stop_timeout_, "Stopping the running unit.")));
    }
    RETURN_IF_ERROR(begin());
    // Forgets failures of before, which count towards the unit's StartLimitBurst=.
    RETURN_IF_ERROR(units::reset_failed(name_, order_patience));
    update_.on_start();
    inspector_.on_start(update_.started_at());
    inspector_.configure(context, name_);
    auto started = units::start_unit(name_, time_limit(start_timeout_, "systemd is starting the unit."));
    if (!started && started.error().code == ErrorCode::cancelled && !host_.cancelled())
      return fail(ErrorCode::timeout,
                  fmt::format("{} has not started within {} ms (StartTimeout). See: journalctl -u {}", name_,
                              start_timeout_.ms(), name_));
    if (!started) return fail(started.error());
    HOLDFAST_TRY(unit, units::read_unit(name_, order_patience));
    if (*started == "dependency") unit.result = *started;
    const bool is_up = units::is_up(unit.active);
    if (!is_up && !update_.on_failed_start(name_, inspector_.program()))
      return fail(ErrorCode::io, units::what_happened(unit));
    RETURN_IF_ERROR(started_as(unit));
    // terminate() may reset the members at any time.
    const auto external = outside();
    const auto watch = [this] {
      const std::lock_guard lock(mutex_);
      return watch_;
    }();
    if (!external || !watch) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    external->settle(outside_start, [this] { return !host_.cancelled() && !end_seen(); });
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    latch_outside(external->scopes(), order_patience);
    *event_fd = watch->fd();
    stop_reported_ = !is_up;
    publish_files();
    warning_.start_over();
    if (!is_up) {
      update_.poll();
      return std::string();
    }
    inspector_.begin_if_due(control_group());
    warning_.tell(host_, *external);
    if (external->warning().empty() && !had_processes_) {
      const std::string warning = fmt::format(
          "{} has no long-running process, so Holdfast cannot detect a failure. If another unit runs the "
          "program, set Unit to that one, such as postgresql@VERSION-CLUSTER",
          name_);
      host_.warn(warning);
      host_.publish("Warning", warning);
    }
    return fmt::format("{} is {} ({}).", name_, unit.active, unit.sub);
  }

  static Result<std::string> preflight(const sdk::Context& context) { return unit_preflight(context); }

  Result<sdk::Ended> offline() override {
    if (!timer_.empty()) RETURN_IF_ERROR(timer_switch_.stop(timer_, order_patience));
    // From here on the shutdown of the machine may stop it too: that is what is wanted.
    RETURN_IF_ERROR(units::lift_latch(name_, order_patience));
    latch_outside({}, order_patience);
    HOLDFAST_TRY(units::Unit unit, units::read_state(name_, order_patience));
    const bool is_idle_job =
        !timer_.empty() && units::has_ended(unit);  // Its Result is that of the last run.
    // A socket would start it again at the next connection; not one whose stop is ordered. That is not
    // awaited: at a shutdown its turn comes after the cluster's service.
    for (const auto& trigger : unit.triggered_by)
      RETURN_IF_ERROR(units::Bus::shared()
                          .begin_job("StopUnit", trigger, "replace", order_patience)
                          .transform([](auto&&) {}));
    auto stopped = units::stop_unit(name_, time_limit(stop_timeout_, "systemd is stopping the unit."));
    if (!stopped && host_.cancelled())
      return fail(ErrorCode::cancelled, "The orderly stop was replaced by a forced stop");
    if (!stopped && stopped.error().code != ErrorCode::cancelled) return fail(stopped.error());
    HOLDFAST_TRY(unit, units::read_state(name_, order_patience));
    if (unit.active == "failed") {
      HOLDFAST_TRY(unit, units::read_unit(name_, order_patience));
    }
    sdk::Ended ended;
    const auto external = outside();  // null after terminate()
    if (!stopped) {
      ended = {fmt::format("{} did not stop within {} ms (StopTimeout) and was killed.", name_,
                           stop_timeout_.ms()),
               true};
    } else if (unit.result == "timeout" && !is_idle_job) {
      ended = {units::what_happened(unit), true};
    } else if (units::ControlGroup(control_group()).populated()) {
      ended = {fmt::format(
                   "Processes that {} left behind when it stopped were killed (see KillMode= of the unit).",
                   name_),
               true};
    } else if (const std::string left = external ? external->running() : ""; !left.empty()) {
      ended = {fmt::format("{}, which {} left behind when it stopped, was killed.", left, name_), true};
    }
    RETURN_IF_ERROR(terminate());
    return ended;
  }

  Result<sdk::Ended> terminate() override {
    std::lock_guard one_at_a_time(ending_);
    std::string control_group;
    std::shared_ptr<units::Outside> outside;
    {
      std::lock_guard lock(mutex_);
      if (!taken_) return sdk::Ended{};
      control_group = control_group_;
      outside = outside_;
      freezer_.reset();
    }
    outside->look();  // as long as those run who can tell what is theirs
    RETURN_IF_ERROR(units::end_at_once(name_, control_group, end_limit));
    if (!timer_.empty()) {
      RETURN_IF_ERROR(timer_switch_.stop(timer_, end_limit));
      RETURN_IF_ERROR(units::end_at_once(name_, control_group, end_limit));  // The timer may just have fired.
      host_.forget("unit", timer_);
    }
    if (const Status killed = outside->kill(outside_end); !killed)
      return fail("Cannot stop " + name_, killed.error());
    latch_outside({}, check_patience);
    std::lock_guard lock(mutex_);
    taken_ = begun_ = held_ = false;
    watch_.reset();
    outside_.reset();
    host_.forget("unit", name_);
    return sdk::Ended{};
  }

  Status is_alive() override {
    if (!timer_.empty()) return check_timer();
    if (auto packages = inspector_.publish_result()) update_.on_started_early(std::move(*packages));
    // Only in maintenance or during a package update does a check follow a stop.
    if (stop_reported_) adopt_restarted_unit();
    if (const auto end = end_seen()) return check_stopped(*end);
    update_.poll();
    auto state = units::read_state(name_, check_patience);
    const bool has_processes = units::ControlGroup(control_group()).populated();
    if (const auto end = end_seen()) return check_stopped(*end);
    if (state) {
      silent_ = false;
      if (units::is_up(state->active)) {
        // A unit that is made of an init script stays active whatever becomes of its daemon.
        if (!forks_ || has_processes) {
          refresh_workloads_and_files();
          inspector_.begin_if_due(control_group());
          return {};
        }
        return fail(ErrorCode::not_found,
                    fmt::format("All processes of {} have exited, although systemd reports it as {}.", name_,
                                state->active));
      }
      auto whole = units::read_unit(name_, check_patience);
      return fail(ErrorCode::not_found,
                  whole ? units::what_happened(*whole) : name_ + " is " + state->active + ".");
    }
    // systemd is busy (daemon-reload, daemon-reexec) or in trouble. The service is not, as long as it runs.
    if (had_processes_ && !has_processes)
      return fail(ErrorCode::not_found,
                  fmt::format("All processes of {} have exited, and systemd does not answer: {}", name_,
                              state.error().text()));
    if (!silent_.exchange(true))
      host_.warn(fmt::format("Cannot query systemd about {}, but its processes are running: {}", name_,
                             state.error().text()));
    return {};
  }

  // A unit whose main process has crashed is also "deactivating", but has no job.
  bool is_stopping() override {
    const auto state = units::read_state(name_, state_timeout);
    return state && state->active == "deactivating" && state->job != 0;
  }

  Status review(const sdk::Context& context) {
    RETURN_IF_ERROR(configure_live(context));
    const bool is_requested = inspector_.configure(context, name_);
    if (const auto files = context.list("ConfigFiles");
        std::exchange(config_files_, files) != files || is_requested)
      publish_files();
    if (!timer_.empty())
      host_.publish(published_name::checked, context.text(check_request, "0"));
    else if (!stop_reported_)
      inspector_.begin_if_due(control_group());
    if (!needs_) {
      HOLDFAST_TRY(needs_, units::read_needs(name_, state_timeout));
    }
    for (const auto& program : needs_->programs)
      RETURN_IF_ERROR(sdk::present_on_owner(context, program, X_OK));
    for (const auto& path : needs_->paths) RETURN_IF_ERROR(sdk::present_on_owner(context, path));
    return inspector_.start_problem().empty() ? Status()
                                              : fail(ErrorCode::not_found, inspector_.start_problem());
  }

  Status hold() override {
    std::lock_guard lock(mutex_);
    held_ = true;
    if (!begun_) return {};  // online waits for the release
    freezer_ = std::make_unique<units::Freezer>(control_group_);
    auto frozen = freezer_->freeze();
    outside_->freeze();
    // systemd may have queued a run of a job already, and a package script may start a stopped unit.
    if (!timer_.empty() || update_.is_waiting()) {
      if (!frozen && units::ControlGroup(control_group_).populated() &&
          frozen.error().code != ErrorCode::not_found)
        return frozen;
      freezer_->freeze_new_processes();
      return timer_.empty() ? Status() : timer_switch_.suspend();
    }
    // One without processes has nothing to freeze, and nothing that could do harm.
    if (!frozen && up_ && !had_processes_) return {};
    return frozen;
  }
  Status release() override {
    std::lock_guard lock(mutex_);
    RETURN_IF_ERROR(timer_switch_.resume());
    held_ = false;
    if (auto freezer = std::move(freezer_)) freezer->thaw();
    if (outside_) outside_->thaw();
    return {};
  }

 private:
  explicit SystemdUnit(sdk::Host host) : host_(host), update_(host), inspector_(host) {}

  Status configure(const sdk::Context& context) {
    HOLDFAST_TRY(std::string text, context.required("Unit"));
    HOLDFAST_TRY(name_, units::unit_name(text));
    config_files_ = context.list("ConfigFiles");
    HOLDFAST_TRY(start_timeout_, context.milliseconds("StartTimeout", 0, 0, 86'400'000));
    HOLDFAST_TRY(stop_timeout_, context.milliseconds("StopTimeout", 0, 0, 86'400'000));
    return configure_live(context);
  }

  Status configure_live(const sdk::Context& context) {
    HOLDFAST_TRY(const int64_t package_timeout, context.number("PackageTimeout", 120, 0, 86'400));
    update_.set_timeout(Duration::seconds(package_timeout));
    return {};
  }

  // `end` has the properties of the unit at its stop, unless systemd was unable to report them.
  Status check_stopped(const units::Properties& end) {
    const bool is_new = !std::exchange(stop_reported_, true);
    if (is_new || !update_.is_waiting()) {
      units::Unit unit = units::unit_from(name_, end);
      if (end.empty()) unit = units::read_unit(name_, check_patience).value_or(unit);
      if (!units::was_stopped_in_order(unit) ||
          !update_.on_stopped_from_outside(name_, inspector_.program())) {
        update_.on_failed();
        return fail(ErrorCode::not_found, units::what_happened(unit));
      }
    }
    update_.poll();
    return {};
  }

  static Result<units::Unit> startable_job(const std::string& timer) {
    HOLDFAST_TRY(units::Unit job, job_of_timer(timer, order_patience));
    RETURN_IF_ERROR(check_startable(job, order_patience));
    // Each running resource has a shutdown barrier for its service.
    HOLDFAST_TRY(const auto barrier, units::read_state(units::latch_name(job.name), order_patience));
    if (units::is_up(barrier.active) && barrier.job == 0)
      return fail(ErrorCode::conflict,
                  fmt::format("Cannot start {}: its job {} belongs to another resource", timer, job.name), 0,
                  "Give the timer a service of its own");
    return job;
  }

  Result<std::string> start_timer() {
    // A run that began outside the cluster may lack its file system.
    for (const auto& unit : {timer_, name_}) {
      HOLDFAST_TRY(const auto state, units::read_state(unit, order_patience));
      if (units::has_ended(state)) continue;
      RETURN_IF_ERROR(units::stop_unit(unit, time_limit(stop_timeout_, "Stopping the running unit.")));
    }
    RETURN_IF_ERROR(units::set_latch(timer_, order_patience));
    RETURN_IF_ERROR(begin());
    for (const auto& unit : {timer_, name_}) RETURN_IF_ERROR(units::reset_failed(unit, order_patience));
    const Status started =
        timer_switch_.start(timer_, time_limit(start_timeout_, "systemd is starting the timer."));
    if (host_.cancelled()) {  // terminate() may have finished before the start.
      RETURN_IF_ERROR(timer_switch_.stop(timer_, end_limit));
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    RETURN_IF_ERROR(started);
    publish_files();
    host_.publish(published_name::checked, "0");
    warning_.start_over();
    return fmt::format("{} is active, and starts {}.", timer_, name_);
  }

  Status check_timer() {
    const Status active = timer_switch_.check();
    if (!active && active.error().code == ErrorCode::not_found) return active;
    const auto job = active ? job_of_timer(timer_, check_patience) : fail(active.error());
    if (!silent_.exchange(!job) && !job)
      host_.warn(fmt::format("Cannot query systemd about {}: {}", timer_, job.error().text()));
    if (!job) return job.error().code == ErrorCode::invalid_argument ? fail(job.error()) : Status();
    const Status loaded = units::usable(*job);  // A masked or missing job has no slice to compare.
    if (job->name != name_ || (loaded && job->control_group != control_group()))
      return fail(ErrorCode::not_found,
                  fmt::format("The job of {} has changed to {}, which the resource does not track.", timer_,
                              job->control_group));
    if (!loaded)
      warning_.set_other(host_, "Cannot run the job: " + loaded.error().text());
    else if (job->result != "success" && job->result != "exec-condition")
      warning_.set_other(host_, "The job " + units::what_happened(*job));
    else if (const auto prevented = was_run_prevented(timer_, name_, check_patience);
             prevented.value_or(false))
      warning_.set_other(
          host_,
          fmt::format("Cannot run the job: a dependency or an assertion has failed. See: journalctl -u {}",
                      name_));
    else if (prevented && units::has_ended(*job))
      warning_.set_other(host_, "");
    refresh_workloads_and_files();
    return {};
  }

  void refresh_workloads_and_files() {
    if (const auto started = outside()) {
      warning_.tell(host_, *started);
      latch_outside(started->scopes(), check_patience);
    }
    if (uptime_now() >= files_due_) publish_files();
  }

  void adopt_restarted_unit() {
    const auto state = units::read_state(name_, order_patience);
    if (!state || !units::is_up(state->active)) return;
    {
      const std::lock_guard lock(mutex_);
      // A changed Slice= moves the unit to a control group that the cleanup record does not cover.
      if (!watch_ || (!state->control_group.empty() && state->control_group != control_group_)) return;
      units::Bus::shared().reset(watch_);
    }
    stop_reported_ = false;
    update_.on_started_from_outside();
    inspector_.hurry();
  }

  // For the preflight of the other nodes. When systemd is busy it is left to the next check.
  void publish_files() {
    const auto files = unit_fingerprint(name_, timer_, check_patience);
    if (files && std::exchange(unit_checksums_, *files) != *files) needs_.reset();
    files_due_ = uptime_now() + (files ? files_every : Duration{});
    if (files && !files->empty()) host_.publish(published_name::unit_files, *files);
    // The preflight reports invalid ConfigFiles.
    if (const auto sums = fingerprint_of_files(config_files_); sums)
      host_.publish_if_set(published_name::config_files, *sums);
  }

  // Notes it for the sweep; from here on terminate ends it.
  Status take(const units::Unit& unit, const std::string& timer) {
    std::lock_guard lock(mutex_);
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    control_group_ = units::control_group_of(unit);
    up_ = had_processes_ = false;
    RETURN_IF_ERROR(host_.record("unit", name_, control_group_));
    timer_ = timer;
    if (!timer_.empty()) RETURN_IF_ERROR(host_.record("unit", timer_));
    taken_ = true;
    outside_ = look_outside();
    return {};
  }

  std::shared_ptr<units::Outside> look_outside() const {
    auto note = [host = host_, name = name_, control_group = control_group_](
                    const std::string& kind, const std::string& key, const std::string& detail) {
      (void)host.record(kind.c_str(), key, detail);
      // The last note is swept first: a unit that lives would start the rest again.
      (void)host.record("unit", name, control_group);
    };
    auto forget = [host = host_](const std::string& kind, const std::string& key) {
      host.forget(kind.c_str(), key);
    };
    return std::make_shared<units::Outside>(
        units::Outside::Owner{units::ControlGroup(control_group_).path(),
                              [name = name_] { return units::invocation_of(name); }, note, forget});
  }

  // A shutdown stops the scope of a container by itself, as it would the unit. These and no others wait for
  // the cluster; what systemd does not take now is tried at the next check.
  // A transient service gets no barrier, which would keep its name in use after it exits.
  void latch_outside(const std::vector<std::string>& wanted, Duration limit) {
    const std::lock_guard lock(latching_);
    std::erase_if(latched_, [&](const std::string& unit) {
      return !is_in(unit, wanted) && units::lift_latch(unit, limit);
    });
    for (const auto& unit : wanted)
      if (!latched_.contains(unit) && units::set_latch(unit, limit)) latched_.insert(unit);
  }

  // Waits while the node's lease has lapsed: what has not begun to start needs no freezing.
  Status begin() {
    while (true) {
      {
        std::lock_guard lock(mutex_);
        if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
        if (!held_) {
          begun_ = true;
          return {};
        }
      }
      (void)host_.sleep(Duration::milliseconds(20));
    }
  }

  Status started_as(const units::Unit& unit) {
    std::lock_guard lock(mutex_);
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    if (!unit.control_group.empty() && unit.control_group != control_group_) {
      control_group_ = unit.control_group;
      outside_ = look_outside();
    }
    units::ControlGroup group(control_group_);
    if (unit.main_pid != 0 && !group.exists())
      return fail(
          ErrorCode::unsupported,
          fmt::format("Cannot start {}: suspending it on an isolated node needs control groups version 2",
                      name_),
          0, "Boot with systemd.unified_cgroup_hierarchy=1");
    had_processes_ = group.populated();
    forks_ = had_processes_ && unit.type == "forking";
    up_ = true;
    watch_ = units::Bus::shared().watch(name_);
    return {};
  }

  // Goes on until terminate comes or the limit is over (0: none but the unit's own), and reports progress
  // meanwhile.
  units::KeepWaiting time_limit(Duration limit, std::string doing) const {
    Instant until = limit.ns == 0 ? Instant::infinite() : uptime_now() + limit;
    return [this, until, doing = std::move(doing), next = uptime_now() + progress_every]() mutable {
      Instant now = uptime_now();
      if (now >= next) {
        host_.progress(doing);
        next = now + progress_every;
      }
      return !host_.cancelled() && now < until;
    };
  }

  std::string control_group() {
    std::lock_guard lock(mutex_);
    return control_group_;
  }

  std::shared_ptr<units::Outside> outside() {
    std::lock_guard lock(mutex_);
    return outside_;
  }

  std::optional<units::Properties> end_seen() {
    std::lock_guard lock(mutex_);
    return watch_ ? units::Bus::shared().end_of(*watch_) : std::nullopt;
  }

  sdk::Host host_;
  PackageUpdate update_;
  UnitInspector inspector_;
  Instant files_due_;
  bool stop_reported_ = false;
  std::string unit_checksums_;
  std::optional<units::Needs> needs_;  // read again when the unit files change
  std::vector<std::string> config_files_;
  std::string name_;   // the service, which for a timer is its job
  std::string timer_;  // empty unless Unit is a timer
  TimerSwitch timer_switch_;
  Duration start_timeout_, stop_timeout_;
  std::atomic<bool> silent_ = false;  // systemd did not answer the last check

  std::mutex latching_;
  std::set<std::string> latched_;

  std::mutex ending_;  // terminate comes from two threads when offline does not end
  std::mutex mutex_;   // guards what follows
  std::string control_group_;
  bool taken_ = false;  // ours to end
  bool begun_ = false;  // its start was ordered
  bool up_ = false;
  std::atomic<bool> had_processes_ = false;  // once it was up
  std::atomic<bool> forks_ = false;          // the same, and they are daemons
  bool held_ = false;
  std::shared_ptr<units::Watch> watch_;
  std::unique_ptr<units::Freezer> freezer_;  // while it is held
  std::shared_ptr<units::Outside> outside_;
  program::OutsideWarning warning_;
};

}  // namespace
}  // namespace holdfast

HOLDFAST_PLUGIN(holdfast::SystemdUnit, "systemd-unit", "Runs a systemd service or timer", HOLDFAST_UNGUARDED)
