#include "frontends/metrics/failover_count.h"
#include "model/codes/released_text.h"

#include <algorithm>
#include <cstdlib>

namespace holdfast::metrics {
namespace {

// Events of one story follow each other more closely.
constexpr Duration quiet = Duration::seconds(3);
// Then it was taken offline, or failed, and is no failover.
constexpr Duration move_max = Duration::seconds(600);

bool is_down(const api::Status& status, const std::string& node) {
  return std::any_of(status.nodes().begin(), status.nodes().end(),
                     [&](const auto& n) { return n.name() == node && n.state_text() == "Down"; });
}

// A node was silent for so long before anybody said a word about it.
Duration silence(const api::Status& status) {
  for (const auto& p : status.cluster_properties())
    if (p.name() == "HeartbeatTimeoutMs") return Duration::milliseconds(atoll(p.value().c_str()));
  return {};
}

}  // namespace

void FailoverCount::heard(Instant now) {
  if (stirred_at_.is_never() || now - heard_at_ > quiet) stirred_at_ = now;
  heard_at_ = now;
}

bool FailoverCount::look(const api::Status& status, Instant now) {
  for (const auto& group : status.groups()) {
    const std::string& name = group.name();
    const bool online = group.state_text() == "Online";
    const auto had = owners_.find(name);
    auto move = moves_.find(name);
    if (had != owners_.end() && (!online || group.owner() != had->second)) {
      const Duration unheard = is_down(status, had->second) ? silence(status) : Duration{};
      move = moves_.insert_or_assign(name, Move{stirred_at_, unheard, had->second}).first;
      owners_.erase(had);
    }
    if (move != moves_.end()) follow(group, move->second);
    if (!online) continue;
    if (move != moves_.end()) {
      if (move->second.from != group.owner()) count(move->second, now);
      moves_.erase(move);
    }
    owners_[name] = group.owner();
  }
  std::erase_if(moves_, [&](const auto& item) { return now - item.second.begun > move_max; });
  return !moves_.empty();
}

// Only the reason that comes with the next owner tells the cause: a node may die while it restarts a
// resource, and one that has given its groups away is down a moment later.
void FailoverCount::follow(const api::GroupStatus& group, Move& move) {
  if (!move.cause.empty() || group.owner().empty() || group.owner() == move.from) return;
  move.cause = core::owner_cause_of(group);
  if (move.cause == core::owner_cause::node) move.begun = move.begun - move.unheard;
}

void FailoverCount::count(const Move& move, Instant now) {
  const double seconds = static_cast<double>((now - move.begun).ms()) / 1000;
  Cause& cause = causes_[move.cause];
  ++cause.count;
  cause.seconds += seconds;
  for (size_t i = 0; i < bounds_s.size(); ++i) cause.within[i] += seconds <= bounds_s[i] ? 1 : 0;
}

}  // namespace holdfast::metrics
