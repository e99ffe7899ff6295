#include "base/threads/fair_pool.h"

#include <deque>
#include <map>
#include <mutex>
#include <set>

#include "base/threads/lane.h"
#include "base/threads/priority.h"

namespace holdfast {

struct FairPool::State {
  std::mutex mutex;
  WaitingRoom wake;
  std::map<std::string, std::deque<std::function<void()>>> waiting;  // by whom
  std::set<std::string> served;
  std::string last;
  bool closing = false;

  // The next one in turn for whom nothing is done now. Called with the lock held.
  auto next() {
    auto it = waiting.upper_bound(last);
    for (size_t tried = 0; tried < waiting.size(); ++tried, ++it) {
      if (it == waiting.end()) it = waiting.begin();
      if (!served.contains(it->first)) return it;
    }
    return waiting.end();
  }

  void work() {
    std::unique_lock lock(mutex);
    for (;;) {
      auto it = waiting.end();
      while (!closing && (it = next()) == waiting.end()) wake.wait(lock);
      if (closing) return;
      last = it->first;
      served.insert(last);
      const std::string whom = last;
      auto piece = std::move(it->second.front());
      it->second.pop_front();
      if (it->second.empty()) waiting.erase(it);
      lock.unlock();
      piece();
      piece = nullptr;  // what it owns is not given back under the lock
      lock.lock();
      served.erase(whom);
      if (waiting.contains(whom)) wake.notify_one();  // this thread may take somebody else's next
    }
  }
};

FairPool::FairPool(const std::string& name, int threads) : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  for (int i = 0; i < threads; ++i) ThreadLane(name, false).post([state = state_] { state->work(); });
}

FairPool::~FairPool() {
  std::lock_guard lock(state_->mutex);
  state_->closing = true;
  state_->waiting.clear();
  state_->wake.notify_all();
}

void FairPool::post(const std::string& whom, std::function<void()> work) {
  std::lock_guard lock(state_->mutex);
  state_->waiting[whom].push_back(std::move(work));
  state_->wake.notify_one();
}

}  // namespace holdfast
