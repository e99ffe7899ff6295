// What a change of the configuration does to the services, and what a way back leaves as it is.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

using Effects = std::vector<api::Effect>;

// The values of api::Effect::kind.
namespace effect {
inline constexpr const char *stops = "stops", *starts = "starts", *stays = "stays";
}  // namespace effect

struct ComparedDatabase {
  const Tree& tree;
  std::map<std::string, std::string> stop_causes = {};  // of the groups that their relations stop or move
};

// Lists the resources that stop and start if `after` replaces `before`. Without `members`, the cluster is down,
// and each resource that should run counts as running.
Effects effects_of(const ComparedDatabase& before, const ComparedDatabase& after,
                   std::optional<NodeSet> members);
// Lists the changes since `then` that a restore or a rollback does not take back.
Effects lasting_changes(const Tree& then, const Tree& present);

}  // namespace holdfast::core
