#include "base/process_table.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/clock.h"

namespace holdfast {
namespace {

// What the cluster marks programs with, and systemd the processes of its services.
bool is_mark(std::string_view entry) {
  return entry.starts_with("HOLDFAST_") || entry.starts_with("INVOCATION_ID=");
}

constexpr std::chrono::milliseconds meanwhile_every{2};

std::vector<std::string> marks_in(std::string_view environment) {
  std::vector<std::string> out;
  while (!environment.empty()) {
    const std::string_view entry = environment.substr(0, environment.find('\0'));
    if (is_mark(entry)) out.emplace_back(entry);
    environment.remove_prefix(std::min(entry.size() + 1, environment.size()));
  }
  return out;
}

class Looks {
 public:
  ProcessTable next(const std::function<void()>& meanwhile, Duration age) {
    std::unique_lock lock(mutex_);
    if (age.ns > 0 && done_ > 0 && boottime_now() - newest_at_ <= age) return ProcessTable(newest_);
    const Instant asked = boottime_now();
    // The present one may have passed by what the caller wants to see.
    const uint64_t wanted = age.ns > 0 && looking_ ? begun_ : begun_ + 1;
    while (done_ < wanted) {
      if (looking_ && !meanwhile) {
        changed_.wait(lock);
        continue;
      }
      if (looking_) {
        // Ever more seldom: threads of real-time priority must leave the processor to the one they wait for.
        changed_.wait_for(lock, meanwhile_every + std::chrono::nanoseconds((boottime_now() - asked).ns / 4));
        lock.unlock();
        meanwhile();
        lock.lock();
        continue;
      }
      looking_ = true;
      const uint64_t mine = ++begun_;
      const Instant at = boottime_now();
      lock.unlock();
      auto table = look(meanwhile);
      lock.lock();
      newest_ = std::move(table);
      newest_at_ = at;
      done_ = mine;
      looking_ = false;
      changed_.notify_all();
    }
    return ProcessTable(newest_);
  }

 private:
  // By one thread at a time.
  std::shared_ptr<const ProcessTable::Processes> look(const std::function<void()>& meanwhile) {
    auto out = std::make_shared<ProcessTable::Processes>();
    auto pids = all_processes();
    std::sort(pids.begin(), pids.end());
    out->reserve(pids.size());
    const ProcessTable known(newest_);
    for (pid_t pid : pids) {
      auto process = read_process(pid);
      if (!process) continue;
      SeenProcess seen{std::move(*process), {}};
      // Each program that it executes gets another environment, at another place; where addresses are not
      // randomized that may be the same one.
      const SeenProcess* before = known.find_living(pid);
      const bool same = before != nullptr && seen.environment_at != 0 && before->command == seen.command &&
                        before->start_ticks == seen.start_ticks &&
                        before->environment_at == seen.environment_at;
      if (!seen.ended()) seen.marks = same ? before->marks : marks_in(environment_of(pid));
      out->push_back(std::move(seen));
      if (meanwhile) meanwhile();
    }
    return out;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool looking_ = false;
  uint64_t begun_ = 0, done_ = 0;
  std::shared_ptr<const ProcessTable::Processes> newest_ = std::make_shared<ProcessTable::Processes>();
  Instant newest_at_;
};

}  // namespace

bool SeenProcess::has(const std::string& mark) const {
  return std::find(marks.begin(), marks.end(), mark) != marks.end();
}

const SeenProcess* ProcessTable::find_living(pid_t pid) const {
  const auto it =
      std::partition_point(begin(), end(), [&](const auto& process) { return process.pid < pid; });
  return it != end() && it->pid == pid && !it->ended() ? &*it : nullptr;
}

ProcessTable look_at_processes(const std::function<void()>& meanwhile, Duration age) {
  static Looks* looks = new Looks;  // threads may look until the process has ended
  return looks->next(meanwhile, age);
}

}  // namespace holdfast
