// Decides whether the services have recovered from the patch of a node, so that the next node may follow.
#pragma once

#include <string>
#include <vector>

#include "proto/api.pb.h"

namespace holdfast::ops {

// Returns the online resources, including those of instances.
std::vector<std::string> running_resources(const api::Status& status);

struct Outage {
  std::string text;  // empty: there is no outage
  bool has_failed = false;
};
// Describes a resource of `running` that is not online, or is about to move. Ignores resources that were
// deleted or taken offline. `status` must include the properties.
Outage find_outage(const api::Status& status, const std::vector<std::string>& running);

// Returns the resources of `running` that have restarted or moved between two statuses.
std::vector<std::string> find_restarted(const api::Status& before, const api::Status& after,
                                        const std::vector<std::string>& running);

// Returns `running` without the resources of the instances on the node, which may need its reboot.
std::vector<std::string> running_elsewhere(const api::Status& status, std::vector<std::string> running,
                                           const std::string& node);
// Returns a group that runs, starts or stops on the node, or an empty string. Ignores instances.
std::string find_running_on(const api::Status& status, const std::string& node);
// Returns an online group that has no node in the forecast, or an empty string.
std::string find_stranded(const api::Status& status, const api::Forecast& forecast);

// Returns the groups that share a node with a group of their PreferApartFrom.
std::vector<std::string> groups_not_apart(const api::Status& status);

}  // namespace holdfast::ops
