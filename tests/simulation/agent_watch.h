// Checks I3 for `ocf-agent` and `script` resources, which only their own `stop` can stop. They may overlap
// with the next owner on a removed node, but never on a member.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"

namespace holdfast::sim {

inline constexpr std::string_view agent_suffix = "/agent";  // The name suffix of such a program.

class AgentWatch {
 public:
  // `boots` returns how often a machine has lost its power.
  explicit AgentWatch(std::function<uint64_t(int node)> boots) : boots_(std::move(boots)) {}

  // Returns a continuous member that still runs the program, or 0.
  int begins(const std::string& what, int node) {
    auto& acting = acting_[what];
    std::erase_if(acting, [this](const auto& one) { return one.second.boots != boots_(one.first); });
    if (acting.count(node) != 0) return 0;  // The machine has resumed.
    // A paused node learns of its removal shortly.
    const bool outside = !is_member(node);
    int other = 0;
    for (const auto& [at, one] : acting)
      if (!outside && !one.removed) other = at;
    acting.emplace(node, Acting{outside, boots_(node)});
    return other;
  }
  void ends(const std::string& what, int node) {
    auto it = acting_.find(what);
    if (it == acting_.end()) return;
    it->second.erase(node);
    if (it->second.empty()) acting_.erase(it);
  }
  void newest_view(const NodeSet& members) {
    members_ = members;
    for (auto& [what, acting] : acting_)
      for (auto& [node, one] : acting) one.removed = one.removed || !is_member(node);
  }

 private:
  struct Acting {
    bool removed = false;  // Removed since the program started.
    uint64_t boots = 0;
  };
  bool is_member(int node) const { return members_.contains(NodeId{static_cast<uint64_t>(node)}); }

  const std::function<uint64_t(int)> boots_;
  NodeSet members_;
  std::map<std::string, std::map<int, Acting>> acting_;  // by node
};

}  // namespace holdfast::sim
