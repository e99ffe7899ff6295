#include "base/process/process_table.h"

#include <algorithm>
#include <ctime>
#include <mutex>
#include <utility>

#include "base/threads/steady_condition.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

// Holdfast and systemd mark the processes that they start with these environment variables.
bool is_mark(std::string_view entry) {
  return entry.starts_with("HOLDFAST_") || entry.starts_with("INVOCATION_ID=");
}

constexpr Duration meanwhile_every = Duration::milliseconds(2);

std::shared_ptr<const SeenProcess::Marks> marks_in(std::string_view environment) {
  auto out = std::make_shared<SeenProcess::Marks>();
  while (!environment.empty()) {
    const std::string_view entry = environment.substr(0, environment.find('\0'));
    if (is_mark(entry)) out->emplace_back(entry);
    environment.remove_prefix(std::min(entry.size() + 1, environment.size()));
  }
  return out;
}

const SeenProcess* living(const ProcessTable::Processes& all, pid_t pid) {
  const auto it =
      std::partition_point(all.begin(), all.end(), [&](const auto& process) { return process.pid < pid; });
  return it != all.end() && it->pid == pid && !it->ended() ? &*it : nullptr;
}

std::optional<clockid_t> cpu_clock_of(pid_t pid) {
  clockid_t clock = 0;
  return clock_getcpuclockid(pid, &clock) == 0 ? std::optional(clock) : std::nullopt;
}

// Has nanosecond resolution, and is much cheaper than reading a file in /proc.
Duration read_cpu_clock(std::optional<clockid_t> clock) {
  timespec used{};
  if (!clock || clock_gettime(*clock, &used) != 0) return {};
  return Duration::seconds(used.tv_sec) + Duration{used.tv_nsec};
}

// True if the process has not run since `before`. A process must run to stop, exit or exec. The kernel
// accounts for that time when the process leaves the CPU, or at the next tick. If the scheduler's clock has
// only tick resolution, a short run is not counted, so the CPU time proves nothing.
bool has_slept(const SeenProcess& before, Duration cpu_time) {
  static const int64_t tick_ns = [] {
    timespec tick{};
    return clock_getres(CLOCK_MONOTONIC_COARSE, &tick) == 0 ? tick.tv_nsec : 1;
  }();
  const bool fine = cpu_time.ns % tick_ns != 0;
  return (before.state == 'S' || before.state == 'I') && fine && cpu_time == before.cpu_time;
}

class Looks {
 public:
  ProcessTable next(const std::function<void()>& meanwhile, Duration age) {
    std::unique_lock lock(mutex_);
    if (age.ns > 0 && done_ > 0 && uptime_now() - newest_at_ <= age) return newest_;
    const Instant asked = uptime_now();
    // A scan in progress may already have passed the process that the caller needs.
    const uint64_t wanted = age.ns > 0 && looking_ ? begun_ : begun_ + 1;
    while (done_ < wanted) {
      if (looking_ && !meanwhile) {
        changed_.wait(lock);
        continue;
      }
      if (looking_) {
        // Back off, because real-time threads must leave the CPU to the scanning thread.
        changed_.wait_for(lock, meanwhile_every + (uptime_now() - asked) / 4);
        lock.unlock();
        meanwhile();
        lock.lock();
        continue;
      }
      looking_ = true;
      const uint64_t mine = ++begun_;
      const Instant at = uptime_now();
      lock.unlock();
      auto table = look(meanwhile);
      lock.lock();
      newest_ = std::move(table);
      newest_at_ = at;
      done_ = mine;
      looking_ = false;
      changed_.notify_all();
    }
    return newest_;
  }

 private:
  // Only one thread scans at a time.
  ProcessTable look(const std::function<void()>& meanwhile) {
    ProcessTable::Processes out;
    auto pids = all_processes();
    std::sort(pids.begin(), pids.end());
    out.reserve(pids.size());
    for (pid_t pid : pids) {
      const SeenProcess* before = newest_.find_living(pid);
      const auto clock = before != nullptr ? before->cpu_clock : cpu_clock_of(pid);
      const Duration cpu_time = read_cpu_clock(clock);
      if (before != nullptr && has_slept(*before, cpu_time) && has_its_parent(*before, out)) {
        out.push_back(*before);
        continue;
      }
      auto process = read_process(pid);
      if (!process) continue;
      SeenProcess seen{std::move(*process), {}, clock, cpu_time};
      // An exec moves the environment. Without address randomization the address can repeat, so the command
      // is compared too.
      const bool same = before != nullptr && seen.environment_at != 0 && before->command == seen.command &&
                        before->start_ticks == seen.start_ticks &&
                        before->environment_at == seen.environment_at;
      if (!seen.ended()) seen.marks = same ? before->marks : marks_in(environment_of(pid));
      out.push_back(std::move(seen));
      if (meanwhile) meanwhile();
    }
    return ProcessTable(std::move(out));
  }

  // An orphan gets a new parent without running, and the pid of the old parent may be reused.
  bool has_its_parent(const SeenProcess& process, const ProcessTable::Processes& present) const {
    const SeenProcess *before = newest_.find_living(process.parent), *now = living(present, process.parent);
    return before != nullptr && now != nullptr && before->start_ticks == now->start_ticks;
  }

  std::mutex mutex_;
  SteadyCondition changed_;
  bool looking_ = false;
  uint64_t begun_ = 0, done_ = 0;
  ProcessTable newest_;
  Instant newest_at_;
};

}  // namespace

bool SeenProcess::has(const std::string& mark) const {
  return marks && std::find(marks->begin(), marks->end(), mark) != marks->end();
}

ProcessTable::ProcessTable(Processes processes) {
  auto made = std::make_shared<Shared>();
  made->processes = std::move(processes);
  for (const SeenProcess& process : made->processes) {
    made->by_parent.emplace_back(process.parent, &process);
    if (!process.marks) continue;
    for (const auto& mark : *process.marks)
      made->by_hash_of_mark.emplace_back(std::hash<std::string>()(mark), &process);
  }
  for (Index* index : {&made->by_parent, &made->by_hash_of_mark}) std::sort(index->begin(), index->end());
  shared_ = std::move(made);
}

const SeenProcess* ProcessTable::find_living(pid_t pid) const {
  return living(shared_->processes, pid);
}

ProcessTable::Some ProcessTable::find(const Index& index, size_t key) {
  Some out;
  auto it =
      std::partition_point(index.begin(), index.end(), [&](const auto& one) { return one.first < key; });
  for (; it != index.end() && it->first == key; ++it) out.push_back(it->second);
  return out;
}

ProcessTable::Some ProcessTable::marked(const std::string& mark) const {
  Some out = find(shared_->by_hash_of_mark, std::hash<std::string>()(mark));
  std::erase_if(out, [&](const SeenProcess* process) { return !process->has(mark); });
  return out;
}

ProcessTable::Some ProcessTable::children(pid_t parent) const {
  return find(shared_->by_parent, static_cast<size_t>(parent));
}

ProcessTable scan_processes(const std::function<void()>& meanwhile, Duration age) {
  static Looks* looks = new Looks;  // never destroyed, because threads may scan during exit
  return looks->next(meanwhile, age);
}

}  // namespace holdfast
