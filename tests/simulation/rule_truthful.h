// Truthful: success means that the promised effect is there, and a refusal changes nothing. The status agrees
// with the machines. A preview predicts the outcome when no action fails.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "model/configuration/configuration.h"
#include "simulation/services.h"
#include "simulation/violation.h"

namespace holdfast::sim {

// True if the cluster has refused the request. Other errors come from a wait, or leave the result open.
bool is_refusal(const api::Response& response);

class TruthfulRule {
 public:
  // The state at the start of a command.
  struct Before {
    int receiver = 0;  // of the command
    core::Configuration configuration;
    std::map<std::string, int> nodes;     // of the running groups
    std::map<std::string, int> programs;  // The nodes of the running programs, also in failed groups.
    std::map<std::string, int> starts;    // by resource
  };

  TruthfulRule(World& world, const Services& services, ReportViolation report)
      : world_(world), services_(services), report_(std::move(report)) {}

  // Needs a member.
  Before record(int receiver = 0) const;
  // Call it at the moment of the answer, and only if no other event has overlapped the command.
  void check_answer(const api::Command& command, const Before& before, const api::Response& response) const;

  // These functions return the first difference from the machines, or an empty string.
  std::string compare(const api::Status& status) const;
  std::string compare(const api::Forecast& forecast, const Before& before) const;

 private:
  using Group = Services::Group;

  int starts_of(const std::string& resource) const;
  void check_group(const api::Command& command, const Before& before, const Group& group) const;
  void check_resource(const api::Command& command, const Before& before, const Group& group,
                      const Services::Resource& resource) const;
  void check_drain(const api::Command& command, const Before& before) const;
  bool is_left_behind(const Before& before, const Group& group) const;
  void check_followers(const api::Command& command, const Before& before, const Group& group) const;
  void check_dependents(const api::Command& command, const Before& before, const Group& group) const;
  void fail(const api::Command& command, const std::string& kind, const std::string& object) const;

  World& world_;
  const Services& services_;
  const ReportViolation report_;
};

}  // namespace holdfast::sim
