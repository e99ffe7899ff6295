// Undoes a change that is not confirmed in time (`holdfast apply --confirm 5m`).
//
// The undo commands are stored under `unconfirmed`, so they outlive the client and every node. At the
// deadline the locker stops the resources that they delete, and retries until they succeed.
#pragma once

#include "core/commands/plan.h"
#include "core/failover/placement/failover_host.h"

namespace holdfast::core {

// Adds the undo commands to the transaction. Returns busy if another change awaits confirmation.
Status keep_way_back(const Tree& tree, const api::Apply& apply, const CommandContext& context,
                     Transaction* transaction);

class Confirmation {
 public:
  explicit Confirmation(FailoverHost& host) : host_(host) {}
  void look_again() { may_wait_ = true; }  // Call after a database change.
  void on_time(Instant now);
  Instant next_deadline() const { return look_at_; }
  void reset() { busy_ = false; }  // Call after a view change, which can lose proposals.

 private:
  void take_back(const Tree::Key& kept);
  void report_problem(const Tree::Key& kept, const std::string& problem);
  void give_up(const std::string& why);
  void propose(const Transaction& transaction, std::string cause);

  FailoverHost& host_;
  Instant look_at_ = Instant::infinite();
  uint64_t until_ms_ = 0;  // The stored wall-clock deadline.
  Instant due_;            // The same deadline on the monotonic clock.
  bool may_wait_ = true;   // False if no change awaits confirmation.
  bool busy_ = false;
};

}  // namespace holdfast::core
