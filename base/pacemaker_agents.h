// OCF agents that are known to need Pacemaker. The commands and the ocf-agent plug-in share this list.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

struct PacemakerNeed {
  std::string problem;  // "ocf:heartbeat:galera needs Pacemaker, because ..."
  std::string hint;
  bool starts = false;  // The agent starts without Pacemaker, but does only a part of its job.
};

// `agent` is ocf:PROVIDER:TYPE or PROVIDER:TYPE, and `parameters` has NAME=VALUE items.
std::optional<PacemakerNeed> pacemaker_need(std::string_view agent,
                                            const std::vector<std::string>& parameters);

}  // namespace holdfast
