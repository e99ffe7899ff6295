#include "model/condition/hindrance.h"

#include <fmt/format.h>

namespace holdfast::core::failover {

std::string Hindrance::text() const {
  switch (kind) {
    case Kind::not_wanted:
      return fmt::format("group '{}' is set to stay offline", group);
    case Kind::failed:
      return detail.empty() ? fmt::format("group '{}' has failed", group) : detail;
    case Kind::failed_in_place:
      return fmt::format("resource '{}' of group '{}' has failed", detail, group);
    case Kind::no_owner:
      return detail.empty() ? fmt::format("no node owns group '{}'", group) : detail;
    case Kind::no_instance:
      return fmt::format("no instance of group '{}' runs", group);
    case Kind::cluster_maintenance:
      return "the cluster is in maintenance, so no resource is started or moved";
    case Kind::group_maintenance:
      return fmt::format("group '{}' is in maintenance, so its resources are not started or moved", group);
    case Kind::resource_maintenance:
      return fmt::format("resource '{}' is in maintenance, so it is not started or restarted", detail);
    case Kind::owner_away:
      return fmt::format("the owner '{}' is away in maintenance {}", node, detail);
    case Kind::owner_leaves:
      return fmt::format("the owner '{}' is leaving the cluster", node);
    case Kind::moving:
      return fmt::format("group '{}' is being moved to '{}'", group, node);
    case Kind::no_auto_start:
      return "a group with Priority=0 stays offline after a failover";
    case Kind::cold_start:
      return detail;
    case Kind::leader_cold_start:
      return fmt::format("group '{}' waits for a preferred owner (SameNodeAs)", group);
    case Kind::banned:
      return fmt::format("node '{}' {}", node, detail);
    case Kind::retired:
      return "the node is no longer a possible owner";
    case Kind::leader:
      return fmt::format("the group runs only on the node of group '{}' (SameNodeAs)", group);
    case Kind::rival:
      return fmt::format("group '{}' has node '{}' (ApartFrom)", group, node);
    case Kind::required:
      return fmt::format("the required group '{}' {}", group, detail);
    case Kind::dependency:
      return fmt::format("the group waits for group '{}' (Dependencies), which is {}", group, detail);
  }
  return "the group cannot start";
}

std::string Hindrance::wait_text() const {
  return fmt::format("would wait for group '{}', which is not {}", group,
                     kind == Kind::required ? "completely online (Requires)" : "online (Dependencies)");
}

}  // namespace holdfast::core::failover
