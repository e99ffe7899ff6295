#include "base/pacemaker_agents.h"

#include <algorithm>
#include <array>

#include "base/error.h"
#include "base/strings.h"

namespace holdfast {
namespace {

struct KnownAgent {
  std::string_view name, reason, hint;
  bool starts = false;
  // If set, only these values of this parameter need Pacemaker.
  std::string_view parameter = {}, values = {};
};

constexpr std::string_view sets_attributes = "sets node attributes";
constexpr std::string_view is_promotable = "runs as a promotable clone";
constexpr std::string_view use_address = "Use an ip-address resource, which checks its network";
constexpr std::string_view use_disk = "Use a physical-disk resource";
constexpr std::string_view use_mysql = "Use ocf:heartbeat:mysql with a shared disk";
constexpr std::string_view use_unit = "Run one instance on a shared disk, as a systemd-unit resource";
constexpr std::string_view keep_pacemaker = "Keep this service in a Pacemaker cluster";

constexpr auto known_agents = std::to_array<KnownAgent>({
    {"heartbeat:SAPInstance", sets_attributes, keep_pacemaker, true, "IS_ERS", "true,yes,on,1"},
    {"heartbeat:conntrackd", is_promotable, keep_pacemaker},
    {"heartbeat:ethmonitor", sets_attributes, use_address},
    {"heartbeat:galera", is_promotable, use_mysql},
    {"heartbeat:mariadb", is_promotable, use_mysql},
    {"heartbeat:mpathpersist", is_promotable, use_disk},
    {"heartbeat:pgsql", is_promotable, "Remove rep_mode, and use a shared disk", false, "rep_mode",
     "sync,async"},
    {"heartbeat:pgsqlms", is_promotable, use_unit},
    {"heartbeat:pingd", sets_attributes, use_address},
    {"heartbeat:rabbitmq-cluster", sets_attributes, use_unit, true},
    {"heartbeat:rabbitmq-server-ha", is_promotable, use_unit, true},
    {"heartbeat:sg_persist", is_promotable, use_disk},
    {"heartbeat:storage-mon", sets_attributes, use_disk, true},
    {"pacemaker:attribute", sets_attributes, "Use PreferredOwners or PossibleOwners"},
    {"pacemaker:ping", sets_attributes, use_address},
    {"pacemaker:pingd", sets_attributes, use_address},
});

bool applies(const KnownAgent& known, const std::vector<std::string>& parameters) {
  const std::string prefix = std::string(known.parameter) + "=";
  return known.parameter.empty() || std::ranges::any_of(parameters, [&](const std::string& item) {
           return item.starts_with(prefix) &&
                  is_in(to_lower_ascii(item.substr(prefix.size())), split(known.values, ','));
         });
}

}  // namespace

std::optional<PacemakerNeed> pacemaker_need(std::string_view agent,
                                            const std::vector<std::string>& parameters) {
  if (agent.starts_with("ocf:")) agent.remove_prefix(4);
  for (const KnownAgent& known : known_agents) {
    if (known.name != agent || !applies(known, parameters)) continue;
    const std::string condition = known.parameter.empty() ? "" : fmt::format(" with {}", known.parameter);
    return PacemakerNeed{
        fmt::format("ocf:{}{} needs Pacemaker, because the agent {}", agent, condition, known.reason),
        std::string(known.hint), known.starts};
  }
  return std::nullopt;
}

}  // namespace holdfast
