// Derives the current problems from one status. Pure.
#pragma once

#include <map>
#include <string>

#include "frontends/alerts/state/alert.h"
#include "proto/api.pb.h"

namespace holdfast::alerts {

struct Problem {
  enum class Onset : uint8_t {
    at_once,
    after_failover,  // a lost node: the alert describes the result of the failover
    after_delay,     // most warnings end by themselves
    never,           // the outcome is open, so the problem only keeps an existing alert active
  };
  Alert alert;  // without an id and times
  Onset onset = Onset::after_delay;
  // Warnings with the same code and subjects form one problem. `due` of these `count` have lasted long enough
  // for an alert.
  uint64_t count = 1, due = 0;
};

// The index is Alert::key().
using Problems = std::map<std::string, Problem>;

// Each warning is a problem, whatever its code, unless it is planned or another problem covers it.
Problems problems_of(const api::Status& status);

// Returns the subject of the message that resolves `alert`.
std::string resolution_of(const Alert& alert, const api::Status& status);

}  // namespace holdfast::alerts
