// Turns the results of one check into a state that changes slowly.
#pragma once
#include <cstdint>
#include <string>
#include <vector>
#include "base/time/time.h"

namespace holdfast::core {

class DampedCheck {
 public:
  struct Finding {
    uint32_t severity = 0;
    std::string why;
  };
  using Findings = std::vector<Finding>;  // empty if the check has passed

  void add_result(const Findings& found, Instant now);

  // The damped state.
  const Findings& findings() const { return findings_; }
  uint32_t severity() const;
  // True if a recent result was better, or worse, than the damped state.
  bool is_recovering() const { return is_recovering_; }
  bool is_worsening() const { return is_worsening_; }
  // The lower severity of the last two results. Arbitration cannot wait for the damped state.
  uint32_t recent_severity() const { return recent_severity_; }
  // True if a new object would behave the same.
  bool is_idle(Instant now) const;

 private:
  // Counts the results in a row that meet a condition.
  class Streak {
   public:
    void add(bool is_met, Instant now);
    bool has_lasted(Duration time, Instant now) const;

   private:
    int count_ = 0;
    Instant since_;
  };
  bool has_recovered_lately(Instant now) const;

  Findings findings_;
  Streak worse_, better_, not_worse_, not_better_;
  bool is_recovering_ = false, is_worsening_ = false;
  uint32_t last_severity_ = 0, recent_severity_ = 0;
  Duration recovery_time_;
  Instant recovered_at_;
};

}  // namespace holdfast::core
