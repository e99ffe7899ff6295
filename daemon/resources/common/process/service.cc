#include "resources/common/process/service.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/time/clock.h"
#include "resources/common/process/command_note.h"
#include "resources/common/process/outside.h"

namespace holdfast::program {
namespace {

constexpr Duration checks_apart = Duration::milliseconds(1000);
// A service that has no process and does not run so long after its start never will.
constexpr Duration settle_max = Duration::milliseconds(1500);
constexpr Duration between_looks = Duration::milliseconds(200);

// OCF and LSB share these exit statuses.
constexpr int status_not_installed = 5, status_not_configured = 6;

// For the sweep file: the mark alone tells whose a process is.
constexpr const char* any_process = "0 0";

// Without a control group, "start" runs below this shell, which adopts its daemons. The shell stops itself
// before it exits, so that the daemons can be identified as its descendants.
constexpr const char* start_wrapper = R"("$@"; status=$?; kill -STOP $$; exit $status)";

// True if the start wrapper has adopted a process that has left its session.
bool has_adopted_daemon(const ProcessTree& tree, pid_t wrapper) {
  for (const ProcessInfo& process : tree.processes())
    if (process.parent == wrapper && process.session != getsid(wrapper)) return true;
  return false;
}

}  // namespace

Result<OnLapse> parse_on_lapse(const std::string& text) {
  static const std::pair<const char*, OnLapse> known[] = {{"auto", OnLapse::automatic},
                                                          {"freeze", OnLapse::freeze},
                                                          {"stop", OnLapse::stop},
                                                          {"keep", OnLapse::keep}};
  for (const auto& [name, value] : known)
    if (text == name) return value;
  return fail(ErrorCode::invalid_argument,
              fmt::format("Cannot use OnLeaseLapse '{}': expected auto, freeze, stop or keep", text));
}

Result<std::string> Service::online(const sdk::Context& context, int*) {
  HOLDFAST_TRY(Plan made, plan(context));
  Lock actions = wait_for_action();
  if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
  RETURN_IF_ERROR(prepare(context, std::move(made)));
  RETURN_IF_ERROR(end_earlier());
  RETURN_IF_ERROR(start());
  settle_outside(host_, *outside_, warning_);
  if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
  RETURN_IF_ERROR(check_processes());
  begin_watch();
  return plan_->what + " runs.";
}

// Everything that it could leave behind is on record before it is begun.
Status Service::prepare(const sdk::Context& context, Plan made) {
  never_ran_ = !host_.may_have_records();
  {
    std::lock_guard lock(mutex_);
    plan_ = std::make_shared<const Plan>(std::move(made));
    tree_ = {0, fresh_mark(), ControlGroup::make(plan_->control_group, context.resource())};
    outside_ = look_outside(host_, tree_);
    orphans_ = std::make_shared<Orphans>(outside_);
    start_group_ = 0;
    running_ = false;
  }
  stop_failed_ = had_processes_ = false;
  due_at_.assign(plan_->checks.size(), uptime_now());
  RETURN_IF_ERROR(host_.record("process", any_process, tree_.mark));
  if (!tree_.control_group.path().empty())
    RETURN_IF_ERROR(host_.record("cgroup", tree_.control_group.path()));
  CommandNote note{plan_->stop.argv, plan_->stop.environment};
  if (!plan_->stop.limit_name.empty())
    note.environment.push_back(plan_->stop.limit_name + "=" + std::to_string(CommandNote::limit.ms()));
  return host_.record("command", note.name(), note.text());
}

// What runs already was started by somebody else: it could neither be frozen nor killed exactly.
Status Service::end_earlier() {
  const Status probed =
      check(plan_->probe, host_.pending(fmt::format("Checking whether {} is already running.", plan_->what)));
  // The forced stop repeats a cancelled probe.
  const bool is_cancelled = !probed && probed.error().code == ErrorCode::cancelled;
  never_ran_ = never_ran_ && (is_cancelled || (is_missing_ && !has_processes()));
  if (!probed) switch (probed.error().code) {
      case ErrorCode::not_found:
        return {};
      case ErrorCode::invalid_argument:
      case ErrorCode::permission:
      case ErrorCode::unsupported:
      case ErrorCode::cancelled:
      case ErrorCode::timeout:
        return probed;
      default:
        break;
    }
  host_.warn(fmt::format("{}{}. Restarting it under the control of the cluster", plan_->what,
                         probed
                             ? " is already running, but was not started by the cluster"
                             : fmt::format(" is neither running nor stopped ({})", probed.error().text())));
  return stop(plan_->stop.limit,
              host_.pending(fmt::format("Stopping the existing instance of {}.", plan_->what)));
}

Status Service::start() {
  never_ran_ = false;
  const Instant until = uptime_now() + plan_->start.limit;
  HOLDFAST_TRY(output_, Output::make([host = host_](const std::string& line) { host.info(line); }));
  HOLDFAST_TRY(auto end,
               run(Verb::start, plan_->start, *output_, host_.pending("Starting " + plan_->what + ".")));
  RETURN_IF_ERROR(plan_->judge(Verb::start, end));
  RETURN_IF_ERROR(await_running(until));
  std::lock_guard lock(mutex_);
  running_ = true;
  had_daemons_ = plan_->on_lapse == OnLapse::freeze && has_daemons();
  return {};
}

// Some return from "start" before the service answers.
Status Service::await_running(Instant until) {
  const KeepWaiting keep_waiting = host_.pending(fmt::format("Waiting until {} runs.", plan_->what));
  for (const Instant begun = uptime_now(); keep_waiting();) {
    const Status alive = check(plan_->checks.front(), keep_waiting);
    if (alive || alive.error().code != ErrorCode::not_found) return alive;
    const Instant now = uptime_now();
    if (now >= until || (now - begun > settle_max && !has_daemons()))
      return fail(ErrorCode::io,
                  fmt::format("{} was started, but does not run: {}", plan_->what, alive.error().text()), 0,
                  "Read the log on this node with: journalctl -u holdfastd");
    host_.sleep(between_looks);
  }
  return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
}

Result<ActionEnd> Service::run(Verb verb, const Call& call, Output& output, const KeepWaiting& keep_waiting) {
  ProgramSettings settings{call.argv, call.environment, "/", "", tree_.mark};
  if (!call.limit_name.empty())
    settings.environment.push_back(call.limit_name + "=" + std::to_string(call.limit.ms()));
  const bool wrapped = verb == Verb::start && tree_.control_group.path().empty();
  if (wrapped) settings.argv.insert(settings.argv.begin(), {"/bin/sh", "-c", start_wrapper, "sh"});
  settings.adopts_orphans = wrapped;
  pid_t direct = 0;
  ActionHooks hooks;
  hooks.admit = [&](pid_t child) { return admit(direct = child, verb); };
  hooks.meanwhile = [&] {
    if (wrapped) track_daemons(direct);
    const bool has_orphans = orphans_->tend(tree_, direct) > 0;
    // A daemon can exit again before "start" returns.
    if (verb == Verb::start && plan_->on_no_process == OnNoProcess::warn && !had_processes_)
      had_processes_ = has_orphans || (wrapped && has_adopted_daemon(tree_, direct));
  };
  hooks.leave = [&] {
    if (wrapped) outside_->look();  // A start that has not finished is killed next.
    orphans_->tend(tree_, direct);  // a quick verb has ended before anybody waited for it
    std::lock_guard lock(mutex_);
    action_ = 0;
  };
  hooks.keep_waiting = keep_waiting;
  hooks.paused = [&] { return frozen(); };
  static constexpr const char* names[] = {"start", "stop", "check"};
  return run_action(std::move(settings), output, call.limit,
                    std::string(names[static_cast<int>(verb)]) + " of " + plan_->what, hooks);
}

// Lets the start wrapper exit once its descendants are known.
void Service::track_daemons(pid_t wrapper) {
  if (const auto process = read_process(wrapper); !process || process->state != 'T' || frozen()) return;
  outside_->look();
  const std::lock_guard lock(mutex_);
  if (!frozen()) kill(wrapper, SIGCONT);
}

Status Service::check(const Call& call, const KeepWaiting& keep_waiting) {
  is_missing_ = false;
  HOLDFAST_TRY(auto output, Output::make({}));
  HOLDFAST_TRY(auto end, run(Verb::check, call, *output, keep_waiting));
  is_missing_ = end.status == status_not_installed || end.status == status_not_configured;
  return plan_->judge(Verb::check, end);
}

// Many init scripts report success as long as a stale pid file exists.
Status Service::check_processes() {
  if (plan_->on_no_process == OnNoProcess::ignore) return {};
  if (has_processes()) {
    had_processes_ = true;
    warning_.set_other(host_, "");
  } else if (plan_->on_no_process == OnNoProcess::fail) {
    return fail(ErrorCode::not_found,
                fmt::format("{} reports success, but has no process (RequireProcess)", plan_->what));
  } else if (had_processes_) {
    warning_.set_other(host_, fmt::format("All known processes of {} have exited, although the script "
                                          "reports success. To count this as a failure, set RequireProcess=1",
                                          plan_->what));
  }
  return {};
}

// No action may be running. The first test usually avoids a scan of all processes.
bool Service::has_processes() const {
  return orphans_->tend(tree_, 0) > 0 || !tree_.processes().empty() || !outside_->running().empty();
}

Status Service::stop(Duration limit, const KeepWaiting& keep_waiting) {
  Call call = plan_->stop;
  call.limit = limit;
  // Workers are identified by their parent, which is about to exit.
  if (tree_.control_group.path().empty()) outside_->look();
  HOLDFAST_TRY(auto output, Output::make([host = host_](const std::string& line) { host.info(line); }));
  HOLDFAST_TRY(auto end, run(Verb::stop, call, *output, keep_waiting));
  return plan_->judge(Verb::stop, end);
}

Result<sdk::Ended> Service::offline() {
  watching_ = false;
  Lock actions = wait_for_action();
  if (host_.cancelled()) return fail(ErrorCode::cancelled, "The orderly stop was replaced by a forced stop");
  end_watch();
  if (!plan_) return sdk::Ended{};
  if (const Status stopped = stop(plan_->stop.limit, host_.pending("Stopping " + plan_->what + "."));
      !stopped) {
    stop_failed_ = true;
    return fail(stopped.error());
  }
  RETURN_IF_ERROR(kill_all());
  forget();
  return sdk::Ended{};
}

Status Service::is_alive() {
  Lock actions = wait_for_action();
  if (host_.cancelled()) return fail(ErrorCode::cancelled, "The health check was cancelled by a forced stop");
  if (!plan_) return fail(ErrorCode::not_found, "The service is not running.");
  warning_.tell(host_, *outside_);
  const KeepWaiting keep_waiting = [this] { return !host_.cancelled(); };
  for (size_t i = plan_->checks.size() - 1; i > 0; --i) {
    if (uptime_now() < due_at_[i]) continue;
    const Call& deeper = plan_->checks[i];
    const Status alive = check(deeper, keep_waiting);
    // A failed check stays due. Otherwise the usual check would pass, and hide a lasting failure.
    if (alive) due_at_[i] = uptime_now() + deeper.every;
    if (alive || !deeper.optional ||
        (alive.error().code != ErrorCode::invalid_argument && alive.error().code != ErrorCode::unsupported))
      return alive;
    due_at_[i] = Instant::infinite();
    const std::string warning = fmt::format(
        "CheckLevel has no effect, because the deeper check was rejected: {}", alive.error().text());
    host_.warn(warning);
    host_.publish("Warning", warning);
  }
  RETURN_IF_ERROR(check(plan_->checks.front(), keep_waiting));
  return check_processes();
}

Service::Lock Service::try_lock_actions(Duration limit) const {
  return {actions_, std::chrono::steady_clock::now() + std::chrono::milliseconds(limit.ms())};
}

// Empty when terminate came meanwhile.
Service::Lock Service::wait_for_action() const {
  while (!host_.cancelled())
    if (Lock lock = try_lock_actions(Duration::milliseconds(20))) return lock;
  return {};
}

void Service::forget() {
  host_.forget("process", any_process);
  host_.forget("command", CommandNote{plan_->stop.argv, {}}.name());
  if (!tree_.control_group.path().empty()) host_.forget("cgroup", tree_.control_group.path());
  output_.reset();
  std::lock_guard lock(mutex_);
  outside_.reset();
  tree_.control_group.remove();
  tree_ = {};
  plan_.reset();
  running_ = false;
}

// A daemon that ends is no failure by itself (a helper of "start" may end late): a check decides.
void Service::watch() {
  while (watching_) {
    if (!orphans_->take_ended()) {
      if (!orphans_->await()) return;
      orphans_->tend(tree_, [this] {
        std::lock_guard lock(mutex_);
        return action_;
      }());
      continue;
    }
    host_.request_check();
    // Whose processes come and go all the time is not checked all the time.
    for (const Instant until = uptime_now() + checks_apart; watching_ && uptime_now() < until;)
      usleep(20'000);
  }
}

void Service::begin_watch() {
  watching_ = true;
  watch_ = std::make_unique<std::thread>([this] { watch(); });
}

void Service::end_watch() {
  watching_ = false;
  if (!watch_) return;
  orphans_->stop();
  watch_->join();
  watch_.reset();
}

}  // namespace holdfast::program
