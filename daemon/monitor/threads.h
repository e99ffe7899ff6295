// What the threads of the monitor share: one main loop, and lanes (base/lane.h) on which plug-ins are called.
// Lanes never touch the monitor's state; they post their results into the inbox of the main loop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/clock.h"
#include "base/lane.h"
#include "base/mutant.h"
#include "base/time.h"

namespace holdfast::monitor {

// Work for the main loop, from any thread.
class Inbox {
 public:
  virtual ~Inbox() = default;
  virtual void post(std::function<void()> work) = 0;
};

// One with a descriptor, which is readable while there is some.
class EventInbox final : public Inbox {
 public:
  EventInbox();
  ~EventInbox() override;
  void post(std::function<void()> work) override;
  // Runs some of it, and more as long as it is before `until`.
  void run(Instant until);
  int fd() const { return fd_; }

 private:
  struct State;
  std::unique_ptr<State> state_;
  int fd_;
};

// The node's working lease, renewed by grants; read from every thread.
class Lease {
 public:
  // True when this grant is newer than all before.
  bool renew(Instant until);
  Instant until() const {
    return mutant(Mutant::lapsed_lease_ignored) ? boottime_now() + Duration::seconds(60)
                                                : Instant{until_ns_.load()};
  }
  bool valid(Instant now) const { return until() > now; }

 private:
  std::atomic<int64_t> until_ns_{0};
};

}  // namespace holdfast::monitor
