#include "monitor/main_loop.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/assert.h"
#include "base/system/distribution.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "base/version.h"
#include "monitor/reaper.h"
#include "monitor/runtime/culprit.h"
#include "monitor/siblings.h"

namespace holdfast::monitor {
namespace {

constexpr Duration reap_every = Duration::seconds(5);
// Leases lapse when a machine is in trouble, which is no time to make threads.
constexpr size_t urgent_spare = 16;

}  // namespace

MainLoop::MainLoop(int socket_fd, WatchdogOptions watchdog)
    : socket_(socket_fd), watch_(std::move(watchdog)), begun_(uptime_now()) {
  timer_fd_ = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigprocmask(SIG_BLOCK, &signals, nullptr);  // before any thread exists, so that all inherit it
  signal_fd_ = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
  HOLDFAST_ASSERT(timer_fd_ >= 0 && signal_fd_ >= 0);
  tell_culprits(socket_.fd());
  reap_at_ = begun_ + reap_every;
}

MainLoop::~MainLoop() = default;

int MainLoop::run() {
  while (true) {
    const Instant now = uptime_now();
    look(now);
    if (result_) break;
    arm_timer(std::min(reap_at_, monitor_ ? monitor_->next_deadline(now) : begun_ + hello_max));
    wait_for_events();
  }
  flush();
  return *result_;
}

// The lease is judged before anything else is begun: this process may have been stopped for long.
void MainLoop::look(Instant now) {
  if (now >= reap_at_) {
    reap_at_ = now + reap_every;
    reap_strays(now);
  }
  if (monitor_) {
    monitor_->check_time(now);
    result_ = monitor_->result();
    await_next_service(now);
  } else if (now >= begun_ + hello_max) {
    end(exit_silence, "holdfastd did not complete the handshake.", now);
  }
}

void MainLoop::wait_for_events() {
  const short events = socket_.wants_write() ? POLLIN | POLLOUT : POLLIN;
  std::array<pollfd, 6> fds{{{connected_ ? socket_.fd() : -1, events, 0},
                             {timer_fd_, POLLIN, 0},
                             {inbox_.fd(), POLLIN, 0},
                             {signal_fd_, POLLIN, 0},
                             {listener_ ? listener_->get() : -1, POLLIN, 0},
                             {events_.fd(), POLLIN, 0}}};
  if (poll(fds.data(), fds.size(), -1) < 0) return;
  const Instant now = uptime_now();
  if (fds[0].revents != 0) receive(now);
  look(now);
  if (fds[1].revents != 0) {
    uint64_t ticks;
    (void)!read(timer_fd_, &ticks, sizeof ticks);
  }
  if (fds[3].revents != 0) {
    signalfd_siginfo info;
    if (read(signal_fd_, &info, sizeof info) == sizeof info)
      end(exit_signal, fmt::format("The resource monitor received signal {}.", info.ssi_signo), now);
  }
  if (fds[5].revents != 0)
    for (const auto& resource : events_.fired()) monitor_->event_fired(resource, now);
  if (fds[2].revents != 0) inbox_.run(uptime_now() + work_slice);
  if (fds[4].revents != 0 && listener_) hand_over(now);
  if (monitor_) monitor_->begin_starts();
  if (connected_ && fds[0].revents & POLLOUT) (void)socket_.flush();
}

void MainLoop::receive(Instant now) {
  Status received = socket_.receive();
  while (true) {
    auto frame = socket_.next();
    if (!frame) return end(exit_protocol, frame.error().text(), now);
    if (!*frame) break;
    ToMonitor message;
    if (!message.ParseFromString(**frame))
      return end(exit_protocol, "holdfastd sent an invalid message.", now);
    if (monitor_) {
      monitor_->receive(std::move(message), now);
    } else if (!message.has_hello()) {
      return end(exit_protocol, "holdfastd did not start with the handshake.", now);
    } else if (auto taken = hello(message.hello(), now); !taken) {
      return end(exit_protocol, taken.error().message, now);
    }
    tell_unwatched();
  }
  if (received) return;
  connected_ = false;
  const std::string why = fmt::format("holdfastd has disconnected ({}).", received.error().text());
  if (monitor_)
    monitor_->service_gone(why, now);
  else
    end(exit_socket_closed, why, now);
}

// Only in a maintenance: a sweep would wait for the answer of a monitor that hangs.
void MainLoop::await_next_service(Instant now) {
  if (monitor_->can_outlive_service(now) == listener_.has_value()) return;
  if (listener_) return listener_.reset();
  auto listening = listen_in(state_dir_, handover_socket);
  listener_ = listening ? std::move(*listening) : Descriptor();
  if (!listening)
    dprintf(2, "holdfast-monitor: %s. A restart of holdfastd will stop the resources\n",
            listening.error().text().c_str());
}

void MainLoop::hand_over(Instant now) {
  Descriptor next(accept4(listener_->get(), nullptr, nullptr, SOCK_CLOEXEC));
  if (next.get() < 0) return;
  if (connected_) receive(now);  // the last one may have gone only just
  auto handover = monitor_->hand_over(now);
  if (!handover) return;
  handover->set_pid(static_cast<uint32_t>(getpid()));
  handover->set_software(version_text());
  socket_.replace(next.release());
  connected_ = true;
  // Who has hung up meanwhile is noticed when it is read.
  (void)socket_.send(handover->SerializeAsString(),
                     handover->hello().gate_token() != 0 ? gate_descriptor : -1);
}

void MainLoop::tell_unwatched() {
  std::string warning = watchdog_ ? watchdog_->take_warning() : "";
  if (warning.empty()) return;
  FromMonitor out;
  out.set_unwatched(std::move(warning));
  send(out);
}

Status MainLoop::hello(const Hello& hello, Instant now) {
  FromMonitor out;
  auto* reply = out.mutable_hello();
  reply->set_pid(static_cast<uint32_t>(getpid()));
  reply->set_version(common_version(hello.version_min(), hello.version_max()));
  Status taken;
  if (reply->version() == 0)
    taken = fail(ErrorCode::version,
                 fmt::format("The resource monitor {} has no protocol version in common with holdfastd.",
                             version_text()),
                 0, "Check the installation with: " + distribution_value("verify-holdfast"));
  else
    taken = take_state_dir(hello.state_dir().empty() ? "/run/holdfast" : hello.state_dir());
  if (!taken) {
    reply->set_version(0);
    reply->set_text(to_utf8(taken.error().message));
    send(out);
    return taken;
  }
  ledger_ = std::make_unique<Ledger>(state_dir_ + "/resources.json");
  plugins_ = std::make_unique<PluginTable>(
      std::vector<std::string>(hello.plugin_dirs().begin(), hello.plugin_dirs().end()));
  if (!watch_.device.empty()) watchdog_ = std::make_unique<Watchdog>(watch_.device, state_dir_);
  monitor_ = std::make_unique<Monitor>(static_cast<MonitorPorts&>(*this), inbox_, *ledger_,
                                       StartQueue(processors_have_room), hello, now,
                                       WatchdogSettings{watchdog_.get(), watch_.timeout, watch_.later});
  for (auto& type : plugins_->types()) reply->add_types(to_utf8(type));
  reply->set_text(version_text());
  send(out);
  return {};
}

// Held until this process and every helper of it that is stuck have ended: the next service waits for it.
Status MainLoop::take_state_dir(const std::string& directory) {
  mkdir(directory.c_str(), 0700);
  state_dir_ = directory;
  const std::string lock = directory + "/monitor.lock";
  lock_fd_ = open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock_fd_ < 0) return fail(ErrorCode::io, fmt::format("Cannot open {}: {}.", lock, strerror(errno)));
  if (flock(lock_fd_, LOCK_EX | LOCK_NB) != 0)
    return fail(
        ErrorCode::busy,
        fmt::format("Another resource monitor still locks {}. Wait until it has stopped its resources.",
                    lock));
  return {};
}

void MainLoop::end(Exit status, const std::string& why, Instant now) {
  if (monitor_) {
    monitor_->end(status, why, now);
    result_ = monitor_->result();
    return;
  }
  if (!connected_) dprintf(2, "holdfast-monitor: %s\n", why.c_str());
  if (!result_) result_ = status;
}

bool MainLoop::others_ended() {
  return !watchdog_ || !watchdog_->is_armed() || siblings_ended(state_dir_);
}

std::unique_ptr<SerialExecutor> MainLoop::make_executor(const std::string& name, bool urgent) {
  if (!urgent) return std::make_unique<WorkerThread>(name);
  if (!urgent_)
    urgent_.emplace("urgent", ThreadPool::Options{.threads = urgent_spare, .grows = true, .urgent = true});
  return urgent_->make_executor();
}

void MainLoop::arm_timer(Instant at) {
  // Never at once for a time that is "now": 0 would disarm it.
  const int64_t ns = std::max<int64_t>((at - uptime_now()).ns, 1);
  itimerspec spec{};
  spec.it_value = {ns / 1'000'000'000, ns % 1'000'000'000};
  timerfd_settime(timer_fd_, 0, &spec, nullptr);
}

void MainLoop::send(const FromMonitor& message) {
  if (connected_) {
    if (!socket_.send(message.SerializeAsString())) {
      // The read side will notice; what is not read yet is still worth reading.
    }
  } else if (message.has_log()) {
    const auto& log = message.log();
    dprintf(2, "holdfast-monitor: %s%s%s\n", log.resource().c_str(), log.resource().empty() ? "" : ": ",
            log.text().c_str());
  }
}

// The last answer matters more than a quick end; a service that does not read it is gone anyway.
void MainLoop::flush() {
  for (int i = 0; i < 100 && connected_ && socket_.wants_write(); ++i) {
    pollfd p{socket_.fd(), POLLOUT, 0};
    poll(&p, 1, 10);
    if (!socket_.flush()) return;
  }
}

}  // namespace holdfast::monitor
