// Resource type generic-program: runs a program and watches it. docs/reference/resource-types.md has its
// properties.
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <mutex>
#include <utility>

#include "base/process/process.h"
#include "base/process/users.h"
#include "base/system/libc.h"
#include "base/time/clock.h"
#include "notify_socket.h"
#include "resources/common/process/command_line.h"
#include "resources/common/process/output.h"
#include "resources/common/process/outside.h"
#include "resources/common/process/process_tree.h"
#include "resources/common/process/spawn.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::program {
namespace {

constexpr Duration kill_limit = Duration::milliseconds(1000);
constexpr Duration outside_limit = Duration::milliseconds(3000);
constexpr Duration progress_every = Duration::milliseconds(500);

std::string how_it_ended(const siginfo_t& info) {
  if (info.si_code == CLD_EXITED) return fmt::format("exited with status {}", info.si_status);
  return fmt::format(
      "was killed by signal {} ({})", info.si_status,
      signal_abbreviation(info.si_status) != nullptr ? signal_abbreviation(info.si_status) : "?");
}

class GenericProgram : public sdk::Instance {
 public:
  static Result<std::unique_ptr<GenericProgram>> open(sdk::Host host, const sdk::Context& context) {
    std::unique_ptr<GenericProgram> made(new GenericProgram(host));
    RETURN_IF_ERROR(made->configure(context));
    return made;
  }
  ~GenericProgram() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int* event_fd) override {
    RETURN_IF_ERROR(configure(context));
    HOLDFAST_TRY(auto output, Output::make([host = host_](const std::string& line) { host.info(line); }));
    HOLDFAST_TRY(const auto notify, open_notify_socket(context));
    if (notify) settings_.environment.push_back(notify->environment_entry());
    settings_.mark = fresh_mark();
    auto control_group = ControlGroup::make(control_group_, context.resource());
    auto pid = spawn(settings_, output->write_end(), [&](pid_t child) {
      if (notify) notify->set_session(child);
      return prepare(child, control_group);
    });
    output->close_write_end();
    std::shared_ptr<units::Outside> outside;
    {
      std::lock_guard lock(mutex_);
      if (!pid) {
        forget();
        return fail(pid.error());
      }
      if (tree_.leader != *pid) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
      output_ = std::move(output);
      notify_ = notify;
      pidfd_ = static_cast<int>(syscall(__NR_pidfd_open, *pid, 0));
      *event_fd = pidfd_;
      outside = outside_;
    }
    host_.publish("ProcessId", std::to_string(*pid));
    if (notify) RETURN_IF_ERROR(await_ready(*notify));
    settle_outside(host_, *outside, warning_);
    return fmt::format("Process {} was started.", *pid);
  }

  static Result<std::string> preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const std::string line, context.required("CommandLine"));
    HOLDFAST_TRY(const auto argv, split_command_line(line));
    RETURN_IF_ERROR(sdk::installed(context, argv.front()));
    RETURN_IF_ERROR(sdk::user_known(context.text("User")));
    const Status folder = sdk::present(context, context.text("CurrentDirectory"));
    return folder ? "" : folder.error().text();  // a checkpoint may bring it
  }

  static Status review(const sdk::Context& context) {
    HOLDFAST_TRY(const auto argv, split_command_line(context.text("CommandLine")));
    RETURN_IF_ERROR(sdk::present_on_owner(context, argv.front(), X_OK));
    return sdk::present_on_owner(context, context.text("CurrentDirectory"));
  }

  Result<sdk::Ended> offline() override {
    pid_t leader;
    std::shared_ptr<units::Outside> outside;
    {
      std::lock_guard lock(mutex_);
      leader = tree_.leader;
      outside = outside_;
    }
    if (leader == 0) return sdk::Ended{};
    if (outside) outside->prepare_stop();
    kill(-leader, stop_signal_);
    Instant until = uptime_now() + stop_timeout_, next_progress = uptime_now() + progress_every;
    bool in_time = false;
    while (!host_.cancelled() && !(in_time = leader_ended()) && uptime_now() < until) {
      pollfd p{pidfd_, POLLIN, 0};
      poll(&p, 1, 20);
      if (uptime_now() >= next_progress) {
        host_.progress("Waiting for the program to exit.");
        next_progress = uptime_now() + progress_every;
      }
    }
    if (host_.cancelled())
      return fail(ErrorCode::cancelled, "The orderly stop was replaced by a forced stop");
    HOLDFAST_TRY(auto ended, terminate());
    if (!in_time)
      return sdk::Ended{
          fmt::format("The program did not exit within {} ms and was killed.", stop_timeout_.ms()), true};
    return ended;
  }

  Result<sdk::Ended> terminate() override {
    std::unique_ptr<Output> output;
    std::lock_guard lock(mutex_);
    held_ = false;
    if (tree_.leader == 0) return sdk::Ended{};
    outside_->look();  // as long as those run who can tell what is theirs
    const bool dead = tree_.kill_and_wait(kill_limit);
    if (const Status killed = outside_->kill(outside_limit); !killed)
      return fail("Cannot stop the resource", killed.error());
    if (!dead)
      return fail(
          ErrorCode::busy,
          fmt::format("Cannot stop the program: process group {} was killed, but is blocked on a device",
                      tree_.leader),
          0, "Repair the device, or reboot this node");
    output = std::move(output_);
    notify_.reset();
    if (pidfd_ >= 0) close(std::exchange(pidfd_, -1));
    forget();
    return sdk::Ended{};
  }

  Status is_alive() override {
    std::lock_guard lock(mutex_);
    siginfo_t info{};
    if (tree_.leader == 0) return fail(ErrorCode::not_found, "The program is not running.");
    // The process id must stay in use until the group has been killed. WNOWAIT and pidfd_ ensure that.
    if (waitid(P_PID, static_cast<id_t>(tree_.leader), &info, WEXITED | WNOHANG | WNOWAIT) != 0)
      return fail(ErrorCode::not_found,
                  fmt::format("{} (process {}) has exited.", settings_.argv[0], tree_.leader));
    if (info.si_pid != 0)
      return fail(ErrorCode::not_found, settings_.argv[0] + " (process " + std::to_string(tree_.leader) +
                                            ") " + how_it_ended(info) + ".");
    if (outside_) warning_.tell(host_, *outside_);
    return {};
  }

  Status hold() override {
    std::lock_guard lock(mutex_);
    held_ = true;
    RETURN_IF_ERROR(tree_.freeze(true));
    if (outside_) outside_->freeze();
    return {};
  }
  Status release() override {
    std::lock_guard lock(mutex_);
    held_ = false;
    if (outside_) outside_->thaw();
    return tree_.freeze(false);
  }

 private:
  explicit GenericProgram(sdk::Host host) : host_(host) {}

  Status configure(const sdk::Context& context) {
    HOLDFAST_TRY(std::string line, context.required("CommandLine"));
    HOLDFAST_TRY(settings_.argv, split_command_line(line));
    settings_.directory = context.text("CurrentDirectory");
    settings_.environment = context.list("Environment");
    settings_.user = context.text("User");
    HOLDFAST_TRY(const bool named, context.boolean("UseNetworkName", false));
    const std::string name = context.provided("Name", "network-name").value_or("");
    settings_.host_name = named ? name.substr(0, name.find('.')) : "";
    HOLDFAST_TRY(stop_signal_, parse_signal(context.text("StopSignal", "TERM")));
    HOLDFAST_TRY(stop_timeout_, context.milliseconds("StopTimeout", 30000, 0, 3600000));
    control_group_ = context.text("ControlGroup", "auto");
    return {};
  }

  // Returns null without WaitForReady.
  Result<std::shared_ptr<NotifySocket>> open_notify_socket(const sdk::Context& context) const {
    HOLDFAST_TRY(const bool waits, context.boolean("WaitForReady", false));
    if (!waits) return nullptr;
    HOLDFAST_TRY(const User account, settings_.user.empty() ? User{} : find_user(settings_.user));
    return NotifySocket::open(account.uid);
  }

  // Reports progress only once, so that PendingTimeout limits the wait.
  Status await_ready(const NotifySocket& notify) {
    host_.progress("Waiting for the program to send READY=1 (WaitForReady).");
    while (!notify.wait_until_ready(Duration::milliseconds(20))) {
      if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
      RETURN_IF_ERROR(is_alive());
    }
    return {};
  }

  // The child waits; after this it is on record, and frozen with the others should the lease lapse.
  Status prepare(pid_t child, const ControlGroup& control_group) {
    auto info = read_process(child);
    if (!info)
      return fail(ErrorCode::internal,
                  fmt::format("Cannot start the program: the new process {} has disappeared", child));
    record_key_ = std::to_string(child) + " " + std::to_string(info->start_ticks);
    std::lock_guard lock(mutex_);
    RETURN_IF_ERROR(host_.record("process", record_key_, settings_.mark));
    tree_ = {child, settings_.mark, control_group};
    if (!tree_.add(child)) tree_.control_group = {};
    if (!tree_.control_group.path().empty()) RETURN_IF_ERROR(host_.record("cgroup", control_group.path()));
    outside_ = look_outside(host_, tree_);
    if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    if (held_) return tree_.freeze(true);
    return {};
  }

  void forget() {
    if (!record_key_.empty()) host_.forget("process", record_key_);
    record_key_.clear();
    outside_.reset();
    if (!tree_.control_group.path().empty()) host_.forget("cgroup", tree_.control_group.path());
    tree_.control_group.remove();
    tree_ = {};
  }

  bool leader_ended() { return !is_alive(); }

  sdk::Host host_;
  ProgramSettings settings_;
  int stop_signal_ = SIGTERM;
  Duration stop_timeout_;
  std::string control_group_;

  std::mutex mutex_;  // guards what follows
  ProcessTree tree_;
  std::shared_ptr<units::Outside> outside_;
  OutsideWarning warning_;
  std::string record_key_;
  bool held_ = false;
  int pidfd_ = -1;
  std::unique_ptr<Output> output_;
  std::shared_ptr<NotifySocket> notify_;
};

}  // namespace
}  // namespace holdfast::program

HOLDFAST_PLUGIN(holdfast::program::GenericProgram, "generic-program", "Runs and monitors a program",
                HOLDFAST_UNGUARDED)
