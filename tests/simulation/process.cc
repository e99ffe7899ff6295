#include "simulation/process.h"

#include <utility>

#include "base/assert.h"

namespace holdfast::sim {

namespace {

// What is posted runs on one fibre, one after the other.
class FibreLane final : public SerialExecutor {
 public:
  explicit FibreLane(Process& process) : process_(process) {}
  void post(std::function<void()> work) override {
    state_->queue.push_back(std::move(work));
    if (std::exchange(state_->busy, true)) return;
    // A thread needs a moment to wake up.
    process_.after(Duration::microseconds(5), [&process = process_, state = state_] {
      process.begin([state] {
        while (!state->queue.empty()) {
          const auto next = std::move(state->queue.front());
          state->queue.pop_front();
          next();
        }
        state->busy = false;
      });
    });
  }

 private:
  struct State {
    std::deque<std::function<void()>> queue;
    bool busy = false;
  };
  Process& process_;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace

Process::~Process() {
  unwind();
}

void Process::unwind() {
  token_.reset();
  late_.clear();
  Turn turn(*this);
  fibres_.clear();
}

Process& Process::current() {
  HOLDFAST_ASSERT(time_source != nullptr);
  return *static_cast<Process*>(time_source);
}

void Process::begin(std::function<void()> body) {
  run([this, body = std::move(body)] {
    fibres_.push_back(std::make_unique<Fibre>(body));
    enter(*fibres_.back());
  });
}

void Process::enter(Fibre& fibre) {
  fibre.enter();
  if (fibre.ended()) std::erase_if(fibres_, [&](const auto& one) { return one.get() == &fibre; });
}

void Process::wait_for(const std::function<void(Wake)>& begin) {
  struct Wait {
    Fibre* fibre = Fibre::current();
    bool outside = false, woken = false;
  };
  auto wait = std::make_shared<Wait>();
  HOLDFAST_ASSERT(wait->fibre != nullptr);
  begin([this, weak = std::weak_ptr<Wait>(wait)] {
    auto one = weak.lock();
    if (!one || std::exchange(one->woken, true) || !one->outside) return;
    run([this, weak] {
      // Not kept: the fibre may end, and with it what waits.
      Fibre* fibre = weak.expired() ? nullptr : weak.lock()->fibre;
      if (fibre != nullptr) enter(*fibre);
    });
  });
  wait->outside = true;
  while (!wait->woken && Fibre::wait()) {
  }
}

Instant Process::now() {
  return machine_.clock();
}

void Process::sleep(Duration d) {
  const Instant until = now() + d;
  while (now() < until) {
    const Instant before = now();
    wait_for([&](const Wake& wake) { after(until - before, wake); });
    if (now() == before) return;  // unwound
  }
}

std::unique_ptr<SerialExecutor> Process::make_executor() {
  return std::make_unique<FibreLane>(*this);
}

void Process::resume() {
  stopped_ = false;
  if (machine_.paused()) return;
  std::weak_ptr<int> alive = token_;
  for (const auto& what : std::exchange(late_, {})) {
    if (alive.expired()) return;
    run(what);
  }
}

}  // namespace holdfast::sim
