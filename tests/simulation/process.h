// Process: a program on a simulated machine. It sees the clocks of that machine, stands still while it is
// stopped or its machine sleeps, and what waits in it is unwound when it is killed, that is, destroyed. On a
// fibre blocking code of the product runs in it as it is.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "simulation/fibre.h"
#include "simulation/machine.h"

namespace holdfast::sim {

class Process : public TimeSource {
 public:
  Process(Scheduler& time, Machine& machine) : machine_(machine), time_(time) {}
  ~Process() override;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // TimeSource
  Instant now() override;
  Instant kernel_now() override { return machine_.kernel_clock(); }
  void sleep(Duration d) override;

  // Whose code runs now.
  static Process& current();
  Machine& machine() { return machine_; }
  Scheduler& time() { return time_; }

  // Now, or when it goes on.
  template <typename What>
  void run(What&& what);
  template <typename What>
  void after(Duration d, What what) {
    time_.at(machine_.when_kernel_shows(machine_.kernel_clock() + d),
             [this, what = std::move(what), alive = std::weak_ptr<int>(token_)]() mutable {
               if (!alive.expired()) run(std::move(what));
             });
  }
  // On a fibre, on which it may wait.
  void begin(std::function<void()> body);
  // On a fibre: leaves it until `wake`, which `begin` is given, is called.
  using Wake = std::function<void()>;
  void wait_for(const std::function<void(Wake wake)>& begin);
  std::unique_ptr<SerialExecutor> make_executor();

  void stop() { stopped_ = true; }
  void resume();
  // For as long as code of it runs; run() makes its own.
  class Turn;
  bool asleep() const { return stopped_ || machine_.paused(); }

 protected:
  // All fibres end here: for whoever has members that they use.
  void unwind();

 private:
  void enter(Fibre& fibre);
  Machine& machine_;
  Scheduler& time_;
  bool stopped_ = false;
  std::list<std::unique_ptr<Fibre>> fibres_;
  std::vector<std::function<void()>> late_;  // what came while it stood still
  std::shared_ptr<int> token_ = std::make_shared<int>();
};

class Process::Turn {
 public:
  explicit Turn(Process& process) : before_(std::exchange(time_source, &process)) {}
  ~Turn() { time_source = before_; }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

 private:
  TimeSource* before_;
};

template <typename What>
void Process::run(What&& what) {
  if (asleep()) return late_.push_back(std::forward<What>(what));
  Turn turn(*this);
  what();
}

}  // namespace holdfast::sim
