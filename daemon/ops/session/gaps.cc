#include "ops/session/gaps.h"

#include <algorithm>
#include <map>

#include "base/text/shell_word.h"
#include "model/configuration/past.h"

namespace holdfast::ops {

std::vector<api::HistoryGap> gaps_of(const api::History& history) {
  std::map<uint64_t, api::HistoryGap, std::greater<>> by_end;
  for (const auto& gap : history.gaps()) by_end.emplace(gap.last(), gap);
  for (const auto& update : history.updates())
    if (const auto gap = core::gap_of(update)) by_end.emplace(gap->last(), *gap);
  std::vector<api::HistoryGap> gaps;
  gaps.reserve(by_end.size());
  for (auto& [last, gap] : by_end) gaps.push_back(std::move(gap));
  return gaps;
}

std::string other_node_hint(const api::Status& status, const std::string& arguments) {
  std::vector<std::string> names;
  for (const bool down : {false, true})
    for (const auto& node : status.nodes())
      if (node.name() != status.node_name() && (node.state_text() == "Down") == down)
        names.push_back(node.name());
  if (names.empty()) return "Restore a backup of that time instead: holdfast backup restore FILE";
  return fmt::format("Ask node {}: holdfast --node {} {}", join(names, " or "), shell_word(names.front()),
                     arguments);
}

}  // namespace holdfast::ops
