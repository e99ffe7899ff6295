// How often groups have changed their node, why, and how long it took: what one status says and the one
// before did not. An event says when to ask for the next.
#pragma once

#include <array>
#include <map>
#include <string>

#include "base/time/time.h"
#include "proto/api.pb.h"

namespace holdfast::metrics {

class FailoverCount {
 public:
  static constexpr std::array<double, 9> bounds_s{0.25, 0.5, 1, 2, 5, 10, 30, 60, 300};
  struct Cause {
    std::array<uint64_t, bounds_s.size()> within{};  // cumulative, as a histogram has them
    uint64_t count = 0;
    double seconds = 0;
  };

  void heard(Instant now);
  // True while a group is on its way: ask again soon.
  bool look(const api::Status& status, Instant now);
  // "node" (it was lost), "resource" (it failed there), "planned".
  const std::map<std::string, Cause>& causes() const { return causes_; }

 private:
  struct Move {
    Instant begun;
    Duration unheard;  // before that, if its node was gone at the first sign
    std::string from;
    std::string cause = {};  // empty until it has another owner
  };
  static void follow(const api::GroupStatus& group, Move& move);
  void count(const Move& move, Instant now);

  std::map<std::string, std::string> owners_;  // of groups that are online
  std::map<std::string, Move> moves_;          // of groups that were, and are not yet elsewhere
  Instant stirred_at_, heard_at_;              // the first event since all was quiet, and the last
  std::map<std::string, Cause> causes_{{"connectivity", {}}, {"node", {}}, {"planned", {}}, {"resource", {}}};
};

}  // namespace holdfast::metrics
