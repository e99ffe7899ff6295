// What happened in a failover, from what all nodes wrote down: one timeline, its steps, and the first cause.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>
#include "model/codes/released_text.h"

namespace holdfast::ops {

struct Noted {          // an event of the cluster, as a node wrote it into its journal
  int64_t time_us = 0;  // since 1970, by the clock of the node that looks
  std::string node, kind, object, old_value, value, cause;
  core::Silence silence = {};
};

struct Step {
  std::string name;  // "detection", "arbitration", "regroup", "recovery", "placement", the type of a
                     // resource, or "clients"
  int64_t begun_us = 0, ended_us = 0;
  std::string text;
};

struct Failover {
  std::string id;  // "web@20261220T020304"
  std::string group, from, to, reason;
  std::string first_cause;
  std::string counted_from;  // what happened at begun_us: "the last sign of life of n1"
  int64_t begun_us = 0;
  int64_t ended_us = 0;  // when all resources were online; 0: not reached, or unknown without `missing`
  std::vector<std::string> missing;  // resources that did not come online on the new owner
  std::vector<Step> steps;
  std::vector<Noted> timeline;  // of all nodes, oldest first
};

// A resource of the present configuration.
struct KnownResource {
  std::string type, group;
  bool is_optional = false;  // The group runs as wanted without it.
  bool is_awaited = false;   // It should be online now, but is not.
};
using KnownResources = std::map<std::string, KnownResource>;

// Oldest first; planned moves are among them.
std::vector<Failover> find_failovers(std::vector<Noted> events, const KnownResources& resources);

}  // namespace holdfast::ops
