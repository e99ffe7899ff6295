// The common part of the state machines in this directory: when to evaluate, and one proposal at a time.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "core/failover/placement/failover_host.h"

namespace holdfast::core {

class FencingTask {
 public:
  void look_again() { wake(Instant{1}); }
  Instant next_deadline() const {
    return is_proposing_ ? Instant::infinite() : std::max(due_at_, not_before_);
  }

 protected:
  explicit FencingTask(FailoverHost& host) : host_(host) {}
  ~FencingTask() = default;

  // Returns true if an evaluation is due, and then clears the timer.
  bool take_due(Instant now) {
    if (now < next_deadline()) return false;
    due_at_ = Instant::infinite();
    return true;
  }
  void wake(Instant at) { due_at_ = std::min(due_at_, at); }
  // Returns true before `until`, and sets the timer for that time.
  bool waits_until(Instant until, Instant now) {
    if (now < until) wake(until);
    return now < until;
  }
  void pause_until(Instant until) { not_before_ = until; }
  bool is_proposing() const { return is_proposing_; }
  // The commit may change the database before this call returns. No evaluation is due until it has finished.
  void propose(const Edit& edit, std::string cause, Instant now, std::function<void()> committed) {
    is_proposing_ = true;
    host_.propose(edit.done(), std::move(cause),
                  [this, now, committed = std::move(committed)](const Status& done) {
                    is_proposing_ = false;
                    look_again();
                    if (done)
                      committed();
                    else
                      pause_until(now + Duration::milliseconds(200));
                  });
  }

  FailoverHost& host_;

 private:
  Instant due_at_ = Instant::infinite(), not_before_;
  bool is_proposing_ = false;
};

}  // namespace holdfast::core
