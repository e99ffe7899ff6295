// A readiness problem would prevent a node from running a resource: an unreachable disk, a unit that starts
// at boot, a missing program. The status reports it, and the node gets the group only as a last resort.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

struct ReadinessProblem {
  std::string resource;  // empty for a problem of the whole node, which does not affect placement
  std::string why;       // must not contain changing numbers, because each new text causes an update
  bool operator==(const ReadinessProblem&) const = default;
};

// `holdfast-monitor --preflight` begins the line of a note with this character.
inline constexpr char note_line_mark = '\t';

// As the database keeps them (node::Unreachable, node::ReadinessProblems): names for placement, reasons for
// people.
std::vector<std::string> names_of(const std::vector<ReadinessProblem>& readiness_problems);
std::vector<std::string> reasons_of(const std::vector<ReadinessProblem>& readiness_problems);

std::vector<ReadinessProblem> read_readiness_problems(const Tree& tree, const std::string& node_key);
// Parses the output of reasons_of() or `holdfast-monitor --preflight`. Skips malformed items.
std::vector<ReadinessProblem> parse_readiness_problems(const std::vector<std::string>& reasons);

// Returns the status warnings for a running node: one for each reason, with the affected groups.
std::vector<std::string> readiness_warnings(const Tree& tree, const std::string& node_key,
                                            const std::vector<ReadinessProblem>& readiness_problems);

// True if the named node is a possible owner of the resource.
bool may_own(const Tree& tree, const std::string& resource, const std::string& node);

// Returns the resources that the node may have to start, for `holdfast-monitor --preflight`. A non-empty
// `group` limits the result.
std::vector<monitor::Order> preflight_orders(const Tree& tree, NodeId node, const std::string& group = {});

}  // namespace holdfast::core
