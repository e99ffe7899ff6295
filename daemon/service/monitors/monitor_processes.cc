#include "service/monitors/monitor_processes.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <asio.hpp>
#include <atomic>
#include <deque>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/io/file_io.h"
#include "base/io/frame.h"
#include "base/process/child.h"
#include "base/process/small_thread_caches.h"
#include "base/process/unkillable.h"
#include "base/time/clock.h"
#include "service/monitors/state_directories.h"

namespace holdfast {
namespace {

// A monitor that lost its connection is killed unless it stops its resources and exits within this time.
constexpr Duration exit_timeout = Duration::seconds(5);

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(asio::io_context& io, int descriptor, std::function<void(const monitor::FromMonitor&)> heard,
             std::function<void()> hung_up)
      : socket_(io, asio::local::stream_protocol(), descriptor),
        heard_(std::move(heard)),
        hung_up_(std::move(hung_up)) {}

  void read() {
    asio::async_read(socket_, asio::buffer(head_),
                     [self = shared_from_this()](asio::error_code error, size_t) {
                       if (self->closed_) return;
                       const size_t size = frame_length(self->head_);
                       if (error || size > monitor_frame_bytes_max) return self->hung_up_();
                       self->body_.resize(size);
                       self->read_body();
                     });
  }

  void send(const monitor::ToMonitor& message) {
    queue_.push_back(make_frame(message.SerializeAsString()));
    if (!writing_) write();
  }

  void close() {
    closed_ = true;
    asio::error_code ignored;
    (void)socket_.close(ignored);
  }

 private:
  void read_body() {
    asio::async_read(socket_, asio::buffer(body_),
                     [self = shared_from_this()](asio::error_code error, size_t) {
                       if (self->closed_) return;
                       monitor::FromMonitor message;
                       if (error || !message.ParseFromString(self->body_)) return self->hung_up_();
                       self->heard_(message);
                       if (!self->closed_) self->read();
                     });
  }

  void write() {
    writing_ = true;
    asio::async_write(socket_, asio::buffer(queue_.front()),
                      [self = shared_from_this()](asio::error_code error, size_t) {
                        if (self->closed_ || error) return;  // read() detects the disconnect
                        self->writing_ = false;
                        self->queue_.pop_front();
                        if (!self->queue_.empty()) self->write();
                      });
  }

  asio::local::stream_protocol::socket socket_;
  const std::function<void(const monitor::FromMonitor&)> heard_;
  const std::function<void()> hung_up_;
  bool closed_ = false, writing_ = false;
  std::string head_ = std::string(frame_prefix_bytes, '\0');
  std::string body_;
  std::deque<std::string> queue_;
};

class Process : public MonitorProcess {
 public:
  Process(pid_t pid, std::shared_ptr<Connection> connection) : pid_(pid), connection_(std::move(connection)) {
    connection_->read();
  }
  ~Process() override { connection_->close(); }
  uint32_t pid() const override { return static_cast<uint32_t>(pid_); }
  void send(const monitor::ToMonitor& message) override { connection_->send(message); }
  // Returns a blocking function for another thread. It waits for the process or kills it, and describes the
  // exit.
  virtual std::function<std::string()> exit_waiter() const = 0;

 protected:
  const pid_t pid_;

 private:
  const std::shared_ptr<Connection> connection_;
};

constexpr const char* stuck_in_kernel = "a thread of the monitor process hangs in the kernel";

// The child is not waited for before reap(), so its pid cannot be reused.
class Child final : public Process {
 public:
  using Process::Process;
  void kill() override { ::kill(pid_, SIGKILL); }
  bool can_act() const override { return holdfast::can_act(pid_); }
  std::function<std::string()> exit_waiter() const override {
    return [pid = pid_]() -> std::string {
      int status = 0;
      if (!end_child(pid, exit_timeout, &status)) return stuck_in_kernel;
      if (WIFSIGNALED(status))
        return fmt::format("the monitor process was killed by signal {}", WTERMSIG(status));
      return fmt::format("the monitor process exited with status {}", WEXITSTATUS(status));
    };
  }
};

class Adopted final : public Process {
 public:
  Adopted(pid_t pid, std::shared_ptr<Connection> connection, Descriptor pidfd)
      : Process(pid, std::move(connection)), pidfd_(std::make_shared<Descriptor>(std::move(pidfd))) {}
  void kill() override { kill(*pidfd_); }
  bool can_act() const override { return !exits_within(*pidfd_, {}) && holdfast::can_act(pid_); }
  std::function<std::string()> exit_waiter() const override {
    return [pidfd = pidfd_]() -> std::string {
      if (exits_within(*pidfd, exit_timeout)) return "the monitor process exited";
      kill(*pidfd);
      return exits_within(*pidfd, Duration::seconds(1)) ? "the monitor process was killed" : stuck_in_kernel;
    };
  }

 private:
  static void kill(const Descriptor& pidfd) {
    syscall(__NR_pidfd_send_signal, pidfd.get(), SIGKILL, nullptr, 0);
  }
  static bool exits_within(const Descriptor& pidfd, Duration limit) {
    pollfd ended{pidfd.get(), POLLIN, 0};
    return poll(&ended, 1, static_cast<int>(limit.ms())) > 0;
  }
  const std::shared_ptr<Descriptor> pidfd_;
};

// Runs `work` on a new thread, and passes its result to `done` on the event loop.
template <typename Work, typename Done>
Pending elsewhere(asio::io_context& io, Work work, Done done) {
  auto answer = std::make_shared<Done>(std::move(done));
  std::thread([&io, guard = asio::make_work_guard(io), work = std::move(work),
               weak = std::weak_ptr<Done>(answer)] {
    asio::post(io, [weak, result = work()] {
      if (const auto wanted = weak.lock()) (*wanted)(result);
    });
  }).detach();
  return answer;
}

// A running cleanup. The destructor kills its process.
class CleanupRun {
 public:
  ~CleanupRun() {
    over_ = true;
    if (const pid_t pid = running_; pid > 0) kill(pid, SIGKILL);
    if (thread_.joinable()) thread_.join();
  }
  template <typename Work>
  void begin(Work work) {
    thread_ = std::thread([this, work = std::move(work)] {
      work([this](pid_t pid) {
        running_ = pid;
        if (over_) kill(pid, SIGKILL);
      });
    });
  }
  void ended() { running_ = 0; }

 private:
  std::atomic<bool> over_ = false;
  std::atomic<pid_t> running_ = 0;
  std::thread thread_;
};

}  // namespace

Instant MonitorProcesses::now() const {
  return uptime_now();
}

Pending MonitorProcesses::after(Duration d, std::function<void()> what) {
  auto timer = std::make_shared<asio::steady_timer>(io_, std::chrono::nanoseconds(d.ns));
  timer->async_wait([what = std::move(what), weak = std::weak_ptr(timer)](asio::error_code error) {
    if (!error && !weak.expired()) what();
  });
  return timer;
}

Result<std::unique_ptr<MonitorProcess>> MonitorProcesses::start(
    const MonitorLinkConfig& config, std::function<void(const monitor::FromMonitor&)> heard,
    std::function<void()> hung_up) {
  if (!config.name.empty()) {
    mkdir(config.left_root.c_str(), 0700);
    mkdir(config.state_dir.c_str(), 0700);
  }
  HOLDFAST_TRY(auto ends, socket_pair());
  std::vector<std::string> command = {program_, "--fd", "3"};
  if (!config.name.empty()) command.insert(command.end(), {"--name", config.name});
  if (!config.watchdog.empty())
    command.insert(command.end(), {config.watchdog_later ? "--watchdog-later" : "--watchdog", config.watchdog,
                                   std::to_string(config.watchdog_s)});
  std::vector<int> descriptors{0, 1, 2, ends.second.get()};
  if (config.gate_descriptor >= 0) descriptors.push_back(config.gate_descriptor);
  HOLDFAST_TRY(const pid_t pid,
               start_program(program_, command, descriptors, small_thread_cache_variables()));
  auto connection =
      std::make_shared<Connection>(io_, ends.first.release(), std::move(heard), std::move(hung_up));
  return std::make_unique<Child>(pid, std::move(connection));
}

std::unique_ptr<MonitorProcess> MonitorProcesses::adopt(
    const monitor::Handover& handover, std::function<void(const monitor::FromMonitor&)> heard,
    std::function<void()> hung_up) {
  const auto found = std::find_if(adoptable_.begin(), adoptable_.end(), [&](const AdoptableMonitor& one) {
    return one.handover.pid() == handover.pid();
  });
  HOLDFAST_ASSERT(found != adoptable_.end());
  AdoptableMonitor adopted = std::move(*found);
  adoptable_.erase(found);
  return std::make_unique<Adopted>(
      static_cast<pid_t>(handover.pid()),
      std::make_shared<Connection>(io_, adopted.socket.release(), std::move(heard), std::move(hung_up)),
      std::move(adopted.process));
}

Pending MonitorProcesses::reap(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
                               std::function<void(const ReapResult&)> done) {
  const auto exit_waiter = static_cast<const Process&>(*process).exit_waiter();
  process.reset();
  const auto wait_and_clear = [exit_waiter, program = program_, config] {
    return ReapResult{exit_waiter(), clear_directory(program, config.state_dir, config.left_root)};
  };
  return elsewhere(io_, wait_and_clear, std::move(done));
}

Pending MonitorProcesses::clear(const MonitorLinkConfig& config,
                                std::function<void(const Result<FailedStopsByDirectory>&)> done) {
  return elsewhere(
      io_,
      [program = program_, config] { return clear_directory(program, config.state_dir, config.left_root); },
      std::move(done));
}

Pending MonitorProcesses::sweep(const std::vector<std::string>& directories, Duration time_limit,
                                std::function<void(const Result<FailedStopsByDirectory>&)> done) {
  auto sweep = std::make_shared<CleanupRun>();
  const auto answer = [done = std::move(done),
                       weak = std::weak_ptr(sweep)](const Result<FailedStopsByDirectory>& left) {
    if (const auto wanted = weak.lock()) done(left);
  };
  sweep->begin(
      [this, directories, time_limit, answer, &sweep = *sweep](const std::function<void(pid_t)>& begun) {
        auto left = retry_cleanup(program_, directories, time_limit, begun);
        sweep.ended();
        asio::post(io_, [answer, left = std::move(left)] { answer(left); });
      });
  return sweep;
}

void MonitorProcesses::forget(const std::string& directory) {
  (void)remove_tree(directory);  // the next start of holdfastd tries again
}

}  // namespace holdfast
