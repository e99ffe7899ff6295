#include "service/service.h"
#include <systemd/sd-daemon.h>
#include <asio/signal_set.hpp>
#include "base/time/clock.h"
#include "service/host/crash_pause.h"
#include "service/host/disk_guard.h"
#include "service/monitors/state_directories.h"
#include "service/node.h"

#include <utility>

namespace holdfast {
namespace {

class Service final : private Supervisor::Host {
 public:
  Service(NodeConfig config, std::string config_path)
      : supervisor_(*this, std::move(config)), config_path_(std::move(config_path)) {}

  void run() {
    wait_for_signal();
    if (sd_watchdog_enabled(0, &watchdog_us_) <= 0) watchdog_us_ = 0;
    const std::string starts = supervisor_.config().runtime_dir + "/starts";
    if (const Duration pause = pause_after_crashes(starts, now()); pause.ns == 0)
      supervisor_.start();
    else
      supervisor_.start_after(
          pause, fmt::format("holdfastd crashed repeatedly; waiting {} s before joining the cluster",
                             pause.ms() / 1000));
    report_to_systemd();
    io_.run();
    forget_crashes(starts);
  }

 private:
  Instant now() override { return uptime_now(); }
  void exit() override { io_.stop(); }
  void destroy_incarnation() override { node_.reset(); }

  void after(Duration delay, std::function<void()> task) override {
    const auto timer = std::make_shared<asio::steady_timer>(io_, std::chrono::nanoseconds(delay.ns));
    timer->async_wait([timer, task = std::move(task)](asio::error_code) { task(); });
  }

  void clean_up(std::function<void(Result<FailedStopsByDirectory>)> done) override {
    adopted_ = std::make_shared<AdoptableMonitors>();
    const auto work = [config = supervisor_.config(), adopted = adopted_] {
      *adopted = find_adoptable_monitors(config.monitor_dir(), [&](const monitor::Hello& hello) {
        return hello.cluster_id() == config.cluster_id && hello.node_id() == config.node.value;
      });
      for (const auto& why : adopted->lost)
        log(Priority::error, fmt::format("{}. holdfastd stops the resources of that monitor, and starts its "
                                         "own groups again. Check them with: holdfast status",
                                         why));
      auto left =
          clear_all(config.monitor_program, config.monitor_dir(), config.state_dir, adopted->directories());
      // An online disk of an adopted monitor can look unused.
      if (left && adopted->monitors.empty()) guard_disks(config);
      return left;
    };
    cleaner_.run(work, [this, done = std::move(done)](Result<FailedStopsByDirectory> left) {
      done(std::move(left));
      adopted_->monitors.clear();  // a monitor that was not adopted waits for the next attempt
    });
  }

  bool has_adoptable_monitors() override { return !adopted_->monitors.empty(); }

  void ask_incarnation_to_stop(bool is_restart) override {
    if (!node_) return;
    node_->runtime().deliver(core::StopRequested{
        is_restart ? "holdfastd is restarting" : "holdfastd was asked to stop", is_restart});
  }

  Status start_incarnation(FailedStopsByDirectory left) override {
    HOLDFAST_TRY(const auto credentials, pki::load_credentials(supervisor_.config().tls_dir));
    node_ =
        std::make_unique<Node>(io_, supervisor_, credentials, std::move(adopted_->monitors), heartbeat_gaps_);
    RETURN_IF_ERROR(node_->start(std::move(left)));
    node_->report_configuration_problem(networks_problem_);
    idle_reason_ = "Rejoining the cluster";
    notify("READY=1");  // the socket answers; membership follows when the other nodes answer
    return {};
  }

  // The disk of the configuration can hang. If the write is lost, the old LUN still leads to the new LUN.
  void save_quorum(const NodeConfig::Quorum& quorum) override {
    saver_.run([quorum, path = config_path_] {
      if (const Status saved = holdfast::save_quorum(quorum, path); !saved)
        log(Priority::warning, fmt::format("Cannot save the new quorum in the configuration file: {}. "
                                           "Correct the [quorum] section by hand",
                                           saved.error().text()));
    });
  }

  // If the write is lost, the node learns the change again over a network that it still shares.
  void save_networks(const NodeConfig& config) override {
    saver_.run([config, path = config_path_] { return holdfast::save_networks(config, path); },
               [this](const Status& saved) {
                 if (!saved) log(Priority::error, saved.error().text());
                 networks_problem_ = saved ? "" : saved.error().text();
                 if (node_) node_->report_configuration_problem(networks_problem_);
               });
  }

  void report_problem(const std::string& text) override {
    log(Priority::error, text);
    idle_reason_ = text;
    notify("READY=1");
    notify_status();
  }

  void wait_for_signal() {
    signals_.async_wait([this](asio::error_code error, int signal) {
      if (error) return;
      notify("STOPPING=1");
      supervisor_.stop(signal == SIGINT);  // RestartKillSignal= of the unit
      wait_for_signal();
    });
  }

  void report_to_systemd() {
    const bool healthy =
        !node_ || node_->runtime().over() || now() - node_->runtime().last_step() < Duration::seconds(5);
    if (watchdog_us_ != 0 && healthy) notify("WATCHDOG=1");
    notify_status();
    const uint64_t period_us =
        watchdog_us_ != 0 ? std::min<uint64_t>(watchdog_us_ / 4, 1'000'000) : 1'000'000;
    after(Duration::microseconds(static_cast<int64_t>(period_us)), [this] { report_to_systemd(); });
  }

  void notify_status() {
    const core::Core* core = node_ ? &node_->runtime().core() : nullptr;
    const std::string status = core ? core->phase_text() + ": " + core->phase_reason() : idle_reason_;
    if (std::exchange(status_, status) != status) notify("STATUS=" + status);
  }

  // sd_notify() can block while systemd reloads.
  void notify(std::string state) {
    notifier_.post([state = std::move(state)] { sd_notify(0, state.c_str()); });
  }

  asio::io_context io_{1};
  asio::signal_set signals_{io_, SIGTERM, SIGINT};
  Supervisor supervisor_;
  const std::string config_path_;
  Background cleaner_{"cleanup", io_};
  Background saver_{"save config", io_};
  std::string networks_problem_;  // why holdfast.toml lacks the current networks
  WorkerThread notifier_{"notify", true};
  std::shared_ptr<AdoptableMonitors> adopted_;
  HeartbeatGaps heartbeat_gaps_;
  std::unique_ptr<Node> node_;
  uint64_t watchdog_us_ = 0;
  std::string status_, idle_reason_ = "Cleaning up after the previous run";
};

}  // namespace

void run_service(NodeConfig config, std::string config_path) {
  Service(std::move(config), std::move(config_path)).run();
}

}  // namespace holdfast
