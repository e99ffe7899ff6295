// Makes and withdraws this node's reset promises, and publishes its watchdog timeout.
//
// Invariants:
//   F1  A group with AwaitReset starts only after the monitor has confirmed the promise, and this incarnation
//       has committed it.
//   F2  The promise ends only while the lease is valid.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/fencing/fencing_task.h"

namespace holdfast::core {

class ResetPromises : public FencingTask {
 public:
  struct Callbacks {
    std::function<bool(const std::string& group)> is_active;    // a resource of the group may run here
    std::function<bool()> is_stopping;                          // this incarnation starts no more resources
    std::function<void(const monitor::ResetRequest&)> request;  // for all further grants
    std::function<void()> may_start_more;
  };
  ResetPromises(FailoverHost& host, bool has_watchdog, Callbacks callbacks)
      : FencingTask(host), has_watchdog_(has_watchdog), callbacks_(std::move(callbacks)) {}

  // Call only with a valid lease. `groups` includes every group with AwaitReset or with a promise.
  void on_time(const std::set<std::string>& groups, Instant now);
  // `report` is empty after the death of the shared monitor.
  void on_watchdog_report(std::optional<monitor::WatchdogReport> report);
  bool may_start(const std::string& group) const;  // F1

 private:
  struct Promise {
    uint64_t generation = 0;
    uint64_t timeout_s = 0;
    bool operator==(const Promise&) const = default;
  };
  using Promises = std::map<std::string, Promise>;  // by group

  bool needs_promise(const std::string& group) const;
  uint64_t confirmed_timeout_s() const;  // 0 until the monitor has confirmed the request for a reset
  void request_reset(bool is_required);
  void add_timeout(Edit* edit) const;
  void update_database(const std::set<std::string>& needed, const std::set<std::string>& obsolete,
                       Instant now);

  const bool has_watchdog_;
  const Callbacks callbacks_;
  bool has_joined_ = false;  // the Joins of this incarnation is committed
  monitor::ResetRequest request_;
  std::optional<monitor::WatchdogReport> report_;
  Promises committed_;
};

}  // namespace holdfast::core
