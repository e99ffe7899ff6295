// A series of mixed histories. It counts the violations by kind, and separates listed kinds from new ones.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "simulation/mixed_history.h"

namespace holdfast::sim {

class MixedSeries {
 public:
  explicit MixedSeries(std::set<std::string> expected_kinds) : expected_(std::move(expected_kinds)) {}

  // The failure of the outcome is the first violation that is not expected.
  Outcome play(Script script, bool keep_log);
  // Prints the failure of the last history. The first history of each kind is also printed as a script.
  void print_failure(bool shrinks);
  void print_counts() const;

 private:
  struct Count {
    uint64_t histories = 0, first_seed = 0;
  };

  const std::set<std::string> expected_;
  std::map<std::string, Count> counts_;
  std::set<std::string> printed_;
  PromiseCounts promises_;
  Script script_;
  Violation failure_;
};

}  // namespace holdfast::sim
