#include "service/service.h"

#include <signal.h>
#include <systemd/sd-daemon.h>

#include <thread>
#include <utility>

#include "base/time/clock.h"
#include "journal/journal.h"
#include "service/host/crash_pause.h"
#include "service/host/disk_guard.h"
#include "service/monitors/state_folders.h"

namespace holdfast {
namespace {

constexpr Duration reset_slack = Duration::seconds(30);

}  // namespace

Service::Service(NodeConfig config, std::string config_path)
    : config_(std::move(config)),
      config_path_(std::move(config_path)),
      signals_(io_, SIGTERM, SIGINT),
      restart_(io_),
      watchdog_(io_) {}

int Service::run() {
  wait_for_signal();
  if (sd_watchdog_enabled(0, &watchdog_us_) <= 0) watchdog_us_ = 0;
  const std::string starts = config_.runtime_dir + "/starts";
  const Duration pause = pause_after_crashes(starts, boottime_now());
  if (pause.ns == 0) {
    begin_life();
  } else {
    say_ready();
    begin_after(pause, "the service crashed again and again: it joins in " +
                           std::to_string(pause.ms() / 1000) + " s");
  }
  pet_watchdog();
  io_.run();
  forget_crashes(starts);
  return exit_status_;
}

Service::~Service() {
  if (sweeper_.joinable()) sweeper_.join();
}

// Type=notify: ready means that the service runs and answers its socket, or has said why it cannot.
// Membership comes when the others answer.
void Service::say_ready() {
  if (!std::exchange(ready_, true)) notify("READY=1");
}

void Service::wait_for_signal() {
  signals_.async_wait([this](asio::error_code error, int signal) {
    if (error) return;
    const bool restart = signal == SIGINT;  // RestartKillSignal= of the unit
    notify("STOPPING=1");
    stopping_ = true;
    if (life_)
      life_->request_stop({restart ? "the service is restarted" : "the service was asked to stop", restart});
    else if (!sweeping_)
      io_.stop();
    wait_for_signal();
  });
}

void Service::pet_watchdog() {
  watchdog_.expires_after(
      std::chrono::milliseconds(watchdog_us_ ? std::min<uint64_t>(watchdog_us_ / 4000, 1000) : 1000));
  watchdog_.async_wait([this](asio::error_code error) {
    if (error) return;
    if (watchdog_us_ && (!life_ || life_->healthy(boottime_now()))) notify("WATCHDOG=1");
    notify_state();
    pet_watchdog();
  });
}

void Service::notify_state() {
  std::string line = life_ ? life_->status_line() : trouble_;
  if (line == last_status_) return;
  last_status_ = line;
  notify("STATUS=" + line);
}

// systemd reads nothing while it reloads, and whoever finds its socket full waits.
void Service::notify(std::string state) {
  notifier_.post([state = std::move(state)] { sd_notify(0, state.c_str()); });
}

void Service::begin_life() {
  if (stopping_) {
    io_.stop();
    return;
  }
  // Before this life is heard by others: they take a new incarnation for the end of the earlier one. It may
  // take a while, and this thread feeds systemd's watchdog.
  sweeping_ = true;
  if (sweeper_.joinable()) sweeper_.join();  // that of the last life, which is over
  sweeper_ = std::thread([this, config = config_] {
    auto survivors = find_survivors(config.monitor_dir(), [&](const monitor::Hello& hello) {
      return hello.cluster_id() == config.cluster_id && hello.node_id() == config.node.value;
    });
    for (const auto& why : survivors.lost) log(Priority::error, why + "; its resources are ended");
    auto left =
        clear_all(config.monitor_program, config.monitor_dir(), config.state_dir, survivors.folders());
    // A disk that is online is in use only while something lies on it.
    if (left && survivors.monitors.empty()) guard_disks(config);
    asio::post(io_, [this, left = std::move(left), survivors = std::move(survivors)]() mutable {
      start_life(std::move(left), std::move(survivors));
    });
  });
}

void Service::start_life(Result<LeftByFolder> left, Survivors survivors) {
  sweeping_ = false;
  if (stopping_) {
    io_.stop();
    return;
  }
  if (left && awaits_reset(*left)) return;
  Status started;
  if (left) {
    for (const auto& [folder, things] : *left)
      for (const auto& [resource, what] : things)
        log(Priority::error, "'" + resource + "' of an earlier life could not be ended: " + what);
    auto credentials = pki::load_credentials(config_.tls_dir);
    if (credentials) {
      life_ = std::make_unique<Life>(
          io_, config_, *credentials, std::move(survivors.monitors),
          [this](Life::Ended end) { life_over(std::move(end)); },
          [this](const NodeConfig::Quorum& quorum) { remember_quorum(quorum); });
      started = life_->start(std::move(*left), stood_still_);
    } else {
      started = fail(credentials.error());
    }
  } else {
    started = fail(left.error());
  }
  say_ready();
  if (started) {
    trouble_ = "between two lives";
    return;
  }
  life_.reset();
  begin_later("the service cannot start: " + started.error().text());
}

void Service::begin_later(const std::string& why) {
  ++lives_failed_;
  begin_after(Duration::seconds(std::min(lives_failed_, 10)), why);
}

void Service::begin_after(Duration pause, const std::string& why) {
  log(Priority::error, why);
  trouble_ = why;
  notify_state();
  restart_.expires_after(std::chrono::nanoseconds(pause.ns));
  restart_.async_wait([this](asio::error_code error) {
    if (!error) begin_life();
  });
}

// No monitor runs, so nobody pets the watchdog. One that does not act in time does not work: without it this
// node is of more use as a member that says what is wrong.
bool Service::awaits_reset(const LeftByFolder& left) {
  if (reset_until_.is_never() || left.empty()) return false;
  if (boottime_now() >= reset_until_) {
    log(Priority::error, "the watchdog " + config_.watchdog.device + " does not reset this machine");
    config_.watchdog.device.clear();
    return false;
  }
  begin_later(
      "something could not be ended that runs on another node by now: waits for the watchdog to reset "
      "this machine");
  return true;
}

// On a thread of its own: the disk with the configuration may hang. What is not written is found again on the
// old LUN.
void Service::remember_quorum(const NodeConfig::Quorum& quorum) {
  config_.quorum = quorum;
  std::thread([quorum, path = config_path_] {
    if (auto saved = save_quorum(quorum, path); !saved)
      log(Priority::warning, "the new quorum device is not in the configuration: " + saved.error().text());
  }).detach();
}

void Service::life_over(Life::Ended end) {
  lives_failed_ = 0;
  stood_still_ = end.stood_still;
  reset_until_ =
      end.reset ? boottime_now() + Duration::seconds(config_.watchdog.timeout_s) + reset_slack : Instant();
  // Out of the life's own call stack before it is destroyed.
  asio::post(io_, [this, end] {
    life_.reset();
    if (end.stop || stopping_) {
      io_.stop();
      return;
    }
    restart_.expires_after(std::chrono::milliseconds(500));
    restart_.async_wait([this](asio::error_code error) {
      if (!error) begin_life();
    });
  });
}

}  // namespace holdfast
