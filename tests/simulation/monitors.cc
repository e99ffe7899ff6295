#include "simulation/monitors.h"

#include "simulation/md_kernel.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "monitor/cleanup/sweep.h"

namespace holdfast::sim {
namespace {

constexpr Duration through_a_socket = Duration::microseconds(50);
constexpr Duration ending_max = Duration::seconds(5);  // The exit time of a disconnected monitor.
constexpr Duration poll_interval = Duration::milliseconds(50);
constexpr const char* left_prefix = "/left.";

}  // namespace

class Monitors::Child final : public MonitorProcess {
 public:
  Child(Monitors& all, std::string folder, uint64_t pid, std::shared_ptr<Socket> socket)
      : all_(all), folder_(std::move(folder)), pid_(pid), socket_(std::move(socket)) {}
  ~Child() override {
    socket_.reset();
    // The close follows pending messages. NodeHost::may_continue() drops those that a dying holdfastd has not
    // written.
    all_.time_.after(through_a_socket, [&all = all_, pid = pid_] {
      if (Monitor* process = all.running(pid)) process->service_gone();
    });
  }
  uint32_t pid() const override { return static_cast<uint32_t>(pid_); }
  void send(const monitor::ToMonitor& message) override {
    if (message.has_hello() ||
        (message.body_case() == monitor::ToMonitor::kWatch && all_.watchdog_ == nullptr))
      return;  // for its main loop
    all_.time_.after(through_a_socket,
                     [&all = all_, pid = pid_, message = message, socket = std::weak_ptr(socket_)]() mutable {
                       if (Monitor* process = all.running(pid)) process->hear(std::move(message), socket);
                     });
  }
  void kill() override {
    if (can_act()) all_.kill(folder_, false);
  }
  bool can_act() const override { return all_.running(pid_) != nullptr; }

 private:
  Monitors& all_;
  const std::string folder_;
  const uint64_t pid_;
  std::shared_ptr<Socket> socket_;
};

Monitors::Monitors(Scheduler& time, Machine& machine, Dependencies& around, const ResourceFaults& faults,
                   std::function<void(bool)> unattended)
    : time_(time), machine_(machine), around_(around), faults_(faults), unattended_(std::move(unattended)) {}

void Monitors::serve(Process* program, std::shared_ptr<GrantDescriptor> grant) {
  program_ = program;
  grant_ = std::move(grant);
}

Monitor* Monitors::running(uint64_t pid) const {
  for (const auto& [path, folder] : folders_)
    if (folder.pid == pid) return folder.process.get();
  return nullptr;
}

std::vector<std::string> Monitors::all_running() const {
  std::vector<std::string> out;
  for (const auto& [path, folder] : folders_)
    if (folder.process) out.push_back(path);
  return out;
}

bool Monitors::any_runs() const {
  return !all_running().empty();
}

bool Monitors::any_ends() const {
  return std::any_of(folders_.begin(), folders_.end(), [](const auto& one) {
    return one.second.process && !one.second.process->waits_for_service();
  });
}

std::vector<monitor::Handover> Monitors::find_adoptable_monitors() {
  std::vector<monitor::Handover> out;
  for (auto& [path, folder] : folders_) {
    if (!folder.process) continue;
    auto handover = folder.process->hand_over();
    if (handover.hello().state_dir() != path) continue;  // The monitor did not respond.
    out.push_back(std::move(handover));
    out.back().set_pid(static_cast<uint32_t>(folder.pid));
  }
  return out;
}

Instant Monitors::prolonged_until() const {
  Instant out;
  for (const auto& [path, folder] : folders_)
    if (folder.process) out = std::max(out, folder.process->prolonged_until());
  return out;
}

std::shared_ptr<GrantDescriptor> Monitors::grant_of_survivors() const {
  return folders_.at(all_running().front()).process->grant();
}

bool Monitors::has_left() const {
  return std::any_of(folders_.begin(), folders_.end(),
                     [](const auto& one) { return !one.second.process && !one.second.ledger->empty(); });
}

bool Monitors::left_mounted(const Target& target) const {
  for (const auto& [path, folder] : folders_)
    for (const auto& entry : *folder.ledger)
      if (!folder.process && entry.kind == "mount" && around_.find_disk(entry.key, machine_.id) == &target)
        return true;
  return false;
}

// --- fate ---

void Monitors::kill_one() {
  const auto all = all_running();
  if (!all.empty()) kill(all[machine_.random.below(all.size())], false);
}

void Monitors::kill_all() {
  for (const auto& folder : all_running()) kill(folder, true);
}

// Its addresses remain until they expire, and its other resources until the cleanup.
void Monitors::kill(const std::string& path, bool with_service) {
  Folder& folder = folders_.at(path);
  // A thread that hangs in the kernel keeps its socket open.
  const bool hangs = faults_.hang_permille > 0 && machine_.random.chance(50);
  unattended_(with_service || (program_ != nullptr && !program_->asleep() && !hangs));
  folder.process.reset();
  if (!hangs) tell(folder.socket, through_a_socket, [](const Socket& socket) { socket.hung_up(); });
}

void Monitors::ended(const std::string& path, uint64_t pid) {
  if (running(pid) == nullptr) return;
  Folder& folder = folders_.at(path);
  folder.process.reset();
  tell(folder.socket, through_a_socket, [](const Socket& socket) { socket.hung_up(); });
}

Monitors::Stopped Monitors::stop() {
  Stopped out;
  for (const auto& path : all_running()) {
    folders_.at(path).process->stop();
    out[path] = folders_.at(path).pid;
  }
  return out;
}

bool Monitors::any_runs(const Stopped& stopped) const {
  return std::any_of(stopped.begin(), stopped.end(),
                     [this](const auto& one) { return running(one.second) != nullptr; });
}

void Monitors::resume(const Stopped& stopped) {
  for (const auto& [path, pid] : stopped)
    if (Monitor* process = running(pid)) process->resume();
}

void Monitors::machine_resumed() {
  for (const auto& path : all_running())
    if (Monitor* process = folders_.at(path).process.get()) process->resume();
}

bool Monitors::stand_still() const {
  const auto all = all_running();
  return all.empty() || std::any_of(all.begin(), all.end(),
                                    [this](const auto& path) { return folders_.at(path).process->asleep(); });
}

bool Monitors::break_one(uint64_t which) {
  const auto all = all_running();
  return !all.empty() && folders_.at(all[which % all.size()]).process->break_one(which / all.size());
}

Instant Monitors::now() const {
  return program_->now();
}

Pending Monitors::after(Duration d, std::function<void()> what) {
  auto answer = std::make_shared<std::function<void()>>(std::move(what));
  program_->after(d, [weak = std::weak_ptr(answer)] {
    if (const auto wanted = weak.lock()) (*wanted)();
  });
  return answer;
}

void Monitors::tell(const std::weak_ptr<Socket>& socket, Duration later,
                    std::function<void(const Socket&)> what) {
  time_.after(later, [this, socket, what = std::move(what)] {
    if (socket.expired()) return;  // The program may be gone too.
    program_->run([socket, what] {
      if (const auto open = socket.lock()) what(*open);
    });
  });
}

Result<std::unique_ptr<MonitorProcess>> Monitors::start(
    const MonitorLinkConfig& config, std::function<void(const monitor::FromMonitor&)> heard,
    std::function<void()> hung_up) {
  const uint64_t pid = ++newest_pid_;
  auto socket = std::make_shared<Socket>(Socket{std::move(heard), std::move(hung_up)});
  Folder& folder = folders_[config.state_dir];
  folder.pid = pid;
  folder.socket = socket;
  folder.process = std::make_unique<Monitor>(
      time_, machine_, around_, faults_, grant_, folder.ledger, config,
      config.watchdog.empty() ? nullptr : watchdog_,
      [this, &folder](monitor::FromMonitor message) {
        tell(folder.socket, through_a_socket,
             [message = std::move(message)](const Socket& s) { s.heard(message); });
      },
      [this, path = config.state_dir, pid] { ended(path, pid); });
  const auto loads = Duration::milliseconds(3 + static_cast<int64_t>(machine_.random.below(20)));
  time_.after(loads, [this, pid, weak = std::weak_ptr(socket)] {
    if (running(pid) == nullptr) return;
    monitor::FromMonitor hello;
    hello.mutable_hello()->set_version(1);
    hello.mutable_hello()->set_pid(static_cast<uint32_t>(pid));
    tell(weak, {}, [hello](const Socket& s) { s.heard(hello); });
  });
  return std::make_unique<Child>(*this, config.state_dir, pid, std::move(socket));
}

std::unique_ptr<MonitorProcess> Monitors::adopt(const monitor::Handover& handover,
                                                std::function<void(const monitor::FromMonitor&)> heard,
                                                std::function<void()> hung_up) {
  auto socket = std::make_shared<Socket>(Socket{std::move(heard), std::move(hung_up)});
  folders_.at(handover.hello().state_dir()).socket = socket;
  return std::make_unique<Child>(*this, handover.hello().state_dir(), handover.pid(), std::move(socket));
}

// Runs slow work on a fibre, as a worker thread of holdfastd would.
template <typename Work, typename Done>
Pending Monitors::elsewhere(Work work, Done done) {
  auto answer = std::make_shared<Done>(std::move(done));
  const auto begins = Duration::milliseconds(5 + static_cast<int64_t>(machine_.random.below(100)));
  program_->after(begins, [this, work = std::move(work), weak = std::weak_ptr<Done>(answer)] {
    program_->begin([this, work, weak] {
      program_->after({}, [weak, result = work()] {
        if (const auto wanted = weak.lock()) (*wanted)(result);
      });
    });
  });
  return answer;
}

Pending Monitors::reap(std::unique_ptr<MonitorProcess> process, const MonitorLinkConfig& config,
                       std::function<void(const ReapResult&)> done) {
  const uint64_t pid = process->pid();
  process.reset();
  return elsewhere(
      [this, pid, folder = config.state_dir, root = config.left_root] {
        const Instant until = now() + ending_max;
        while (running(pid) != nullptr && now() < until) program_->sleep(poll_interval);
        if (running(pid) != nullptr) kill(folder, false);
        return ReapResult{"the monitor ended", clear_folders({folder}, root)};
      },
      std::move(done));
}

Pending Monitors::clear(const MonitorLinkConfig& config,
                        std::function<void(const Result<FailedStopsByDirectory>&)> done) {
  return elsewhere(
      [this, folder = config.state_dir, root = config.left_root] { return clear_folders({folder}, root); },
      std::move(done));
}

Pending Monitors::sweep(const std::vector<std::string>& folders, Duration,
                        std::function<void(const Result<FailedStopsByDirectory>&)> done) {
  return elsewhere([this, folders] { return Result<FailedStopsByDirectory>(sweep_folders(folders)); },
                   std::move(done));
}

Result<FailedStopsByDirectory> Monitors::clear_all() {
  std::vector<std::string> all;
  for (const auto& [path, folder] : folders_)
    if (!folder.process) all.push_back(path);
  HOLDFAST_TRY(auto left, clear_folders(all, separate_monitors_dir(shared_folder)));
  for (const auto& path : all)
    if (!left.count(path)) folders_.erase(path);
  return left;
}

Result<FailedStopsByDirectory> Monitors::clear_folders(const std::vector<std::string>& folders,
                                                       const std::string& root) {
  if (faults_.fail_permille > 0 && machine_.random.chance(20)) {
    unattended_(false);
    return fail(ErrorCode::io, "the sweep cannot be started: no memory");
  }
  FailedStopsByDirectory out;
  for (auto& [path, left] : sweep_folders(folders))
    out[path.starts_with(root + left_prefix) ? path : set_aside(path, root)] = std::move(left);
  return out;
}

std::string Monitors::set_aside(const std::string& folder, const std::string& root) {
  int number = 1;
  while (folders_.count(root + left_prefix + std::to_string(number)) != 0) ++number;
  std::string path = root + left_prefix + std::to_string(number);
  std::swap(folders_[path].ledger, folders_.at(folder).ledger);
  return path;
}

// Runs the real cleanup code against the simulated kernel.
FailedStopsByDirectory Monitors::sweep_folders(const std::vector<std::string>& folders) {
  const auto stubborn = [this](const LedgerEntry& entry) -> Status {
    if (machine_.random.below(1000) >= static_cast<uint64_t>(faults_.fail_permille) &&
        !machine_.cannot_stop.contains(entry.resource))
      return {};
    return fail(ErrorCode::busy, entry.key + " does not end");
  };
  Cleaners ends;
  ends["address"] = {CleanupPhase::addresses, [this](const LedgerEntry& entry) -> Status {
                       machine_.delete_address(entry.key);
                       return {};
                     }};
  ends["command"] = {CleanupPhase::services, [this, stubborn](const LedgerEntry& entry) -> Status {
                       RETURN_IF_ERROR(stubborn(entry));
                       machine_.end_program(entry.key);
                       return {};
                     }};
  ends["process"] = {CleanupPhase::processes, [this, stubborn](const LedgerEntry& entry) -> Status {
                       machine_.freeze_program(entry.key, true);  // SIGKILL waits for it
                       RETURN_IF_ERROR(stubborn(entry));
                       machine_.end_program(entry.key);
                       return {};
                     }};
  ends["mount"] = {CleanupPhase::mounts, [this, stubborn](const LedgerEntry& entry) -> Status {
                     RETURN_IF_ERROR(stubborn(entry));
                     if (Target* target = around_.find_disk(entry.key, machine_.id))
                       machine_.unmount(*target);
                     if (machine_.md && entry.key == "/dev/mirror") machine_.md->unmount();
                     return {};
                   }};
  ends["array"] = {CleanupPhase::volumes, [this](const LedgerEntry&) -> Status {
                     if (machine_.md) machine_.md->stop_array();
                     return {};
                   }};
  std::vector<monitor::LedgerToSweep> ledgers;
  for (const auto& path : folders) {
    const auto file = folders_[path].ledger;
    ledgers.push_back({*file, [file](const LedgerFile& entries, monitor::LedgerChange) { *file = entries; }});
  }
  (void)monitor::sweep(ledgers, ends);  // The cleanup records list any failures.
  FailedStopsByDirectory out;
  for (size_t i = 0; i < folders.size(); ++i)
    for (const auto& entry : ledgers[i].entries) out[folders[i]].push_back({entry.resource, entry.left});
  return out;
}

}  // namespace holdfast::sim
