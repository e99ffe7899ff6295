// Groups the warnings and findings of a status by their cause.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "model/health/health.h"

namespace holdfast::core {

bool is_member(const api::NodeStatus& node);
bool is_seen_from_member(const api::Status& status);
// Returns the resource that a readiness problem concerns, or an empty string. That includes a problem that
// does not affect the placement, such as a missing directory that a checkpoint may restore.
std::string resource_of(const api::ReadinessProblem& problem);
bool is_silent(const api::ResourceStatus& disk);
std::string silent_disk_text(const std::string& disk);
// Returns "a", "a and b" or "a, b, c and 2 more".
std::string some_names(const std::vector<std::string>& names);

// The pointers that it returns live as long as the list.
class ProblemList {
 public:
  explicit ProblemList(const api::Status& status);

  // Returns the problem with this code that concerns the group or node, or null. An empty name stands for the
  // cluster.
  HealthProblem* of_group(const char* code, const std::string& group) const {
    return find(by_group_, code, group);
  }
  HealthProblem* of_node(const char* code, const std::string& node) const {
    return find(by_node_, code, node);
  }
  // Returns the problem that explains why the node is not a member, or null.
  HealthProblem* absence_of(const std::string& node) const;
  // Returns the existing problem if it has the same text.
  HealthProblem* add(const std::string& code, const std::string& text, const std::string& next = {});
  // True if the warning only follows from another problem, such as a lost login from a dead array.
  bool is_effect(const api::Warning& warning) const;
  // Makes the warnings about the state of the group details of `cause`, unless they are a cause themselves.
  void explain_group(const std::string& group, HealthProblem* cause);
  // Returns the problems that are not a detail of another, worst first.
  std::vector<HealthProblem> grouped();

 private:
  using Index = std::multimap<std::pair<std::string, std::string>, HealthProblem*>;
  static HealthProblem* find(const Index& index, const char* code, const std::string& name);
  void add(const api::Warning& warning);
  void add_readiness_problems(const api::Status& status);
  void add_networks(const api::Status& status);
  void link_effects(const api::Status& status);
  void merge_storage_problems(const api::Status& status);
  void merge_network_problems(const api::Status& status);
  void merge(const HealthProblem* effect, HealthProblem* cause);
  HealthProblem* shown_cause_of(HealthProblem* problem) const;

  struct Unready {
    std::string node;
    const api::ResourceStatus* resource;
    HealthProblem* problem;
  };

  std::deque<HealthProblem> problems_;
  std::map<std::string, HealthProblem*> by_text_;
  Index by_group_, by_node_;
  std::map<const HealthProblem*, HealthProblem*> cause_of_;
  std::set<const HealthProblem*> merged_;  // These are details of their cause, even if they have services.
  std::vector<Unready> unready_;
  std::map<std::string, std::string> service_of_group_, owner_of_group_;
  std::map<std::string, const api::ResourceStatus*> resources_;
};

}  // namespace holdfast::core
