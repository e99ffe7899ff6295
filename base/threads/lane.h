// Lane: runs what is posted, in order, beside whoever posts it.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace holdfast {

class Lane {
 public:
  virtual ~Lane() = default;
  virtual void post(std::function<void()> work) = 0;
};

// On a thread of its own. When it is destroyed while something hangs in it, the thread is left to itself:
// what is posted owns all that it uses.
class ThreadLane final : public Lane {
 public:
  // `urgent` lanes get the lowest real-time priority, if that is permitted.
  ThreadLane(const std::string& name, bool urgent);
  ~ThreadLane() override;
  void post(std::function<void()> work) override;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

// One that nobody waits for. False: the system has no more.
bool start_thread(const std::string& name, bool urgent, std::function<void()> work);

// The lowest real-time priority for the calling thread, not inherited by children. False when not permitted.
bool make_real_time();

}  // namespace holdfast
