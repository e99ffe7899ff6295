// Confirmation: a change that is undone by itself when nobody confirms it in time (`holdfast apply --confirm
// 5m`).
//
// The way back lies in the database under `unconfirmed`, so that it outlives the client that asked, and every
// node. The locker takes it when the time is up: what the way back deletes is taken offline first, and it
// tries again until all of it is done. docs/formats/database.md. Pure.
#pragma once

#include "core/commands/plan.h"
#include "core/failover/placement/failover_host.h"

namespace holdfast::core {

// Adds the way back to the transaction of a change. busy: another change waits for its confirmation.
Status keep_way_back(const Tree& tree, const api::Apply& apply, const CommandContext& context,
                     Transaction* transaction);

class Confirmation {
 public:
  explicit Confirmation(FailoverHost& host) : host_(host) {}
  void look_again() { may_wait_ = true; }  // the database has changed
  void on_time(Instant now);
  Instant next_deadline() const { return look_at_; }
  void reset() { busy_ = false; }  // the view changed: a proposal of before may have been lost

 private:
  void take_back(const Tree::Key& kept);
  void report_problem(const Tree::Key& kept, const std::string& problem);
  void give_up(const std::string& why);
  void propose(const Transaction& transaction, std::string cause);

  FailoverHost& host_;
  Instant look_at_ = Instant::infinite();
  uint64_t until_ms_ = 0;  // as the database says
  Instant due_;            // the same by a clock that nobody corrects
  bool may_wait_ = true;   // a change, for its confirmation
  bool busy_ = false;
};

}  // namespace holdfast::core
