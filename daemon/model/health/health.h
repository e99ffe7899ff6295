// Answers "is it safe?" from a status, for the command line, the page and the metrics. See
// docs/concepts/health.md.
#pragma once

#include <string>
#include <vector>

#include "model/health/problem_kinds.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Worst first.
enum class ServiceState : uint8_t {
  down,
  unknown,
  not_protected,
  changing,
  maintenance,
  is_protected,
  offline
};

// Returns the stable name for JSON and metrics, such as "not-protected".
const char* code_of(ServiceState state);
// Returns words that can follow "is", such as "in maintenance".
const char* words_of(ServiceState state);
Severity severity_of(ServiceState state);

// A service is a group. The instances of a parallel group form one service.
struct ServiceHealth {
  std::string name;
  ServiceState state = ServiceState::unknown;
  std::string owner;
  std::string cause;
  std::string next;  // an imperative; empty if nothing needs to be done
  bool has_outage =
      false;  // The service is down after failures, or is blocked. It does not just wait to start.
};

struct HealthProblem {
  Severity severity = Severity::warning;
  std::string code, text, next;
  std::vector<std::string> services = {};  // that have this problem as their cause
  std::vector<std::string> details = {};   // the other warnings with the same cause
};

struct Health {
  Severity severity = Severity::ok;  // A note does not count.
  std::string summary;
  std::vector<ServiceHealth> services;  // worst first
  std::vector<HealthProblem> problems;  // worst first
};

// The status needs no properties, and may come from any release.
Health assess_health(const api::Status& status);

}  // namespace holdfast::core
