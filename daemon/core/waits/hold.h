// The last part of the wait for a planned move: the moved groups must run for `proven_after` without a restart.
//
// The answering node measures that time itself, because many moves have no ReturnTo (model/state/supervised.h).
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time/time.h"
#include "core/waits/wait.h"

namespace holdfast::core {

class Hold {
 public:
  Hold() = default;  // Adds nothing to a wait.
  // `tree` must contain the command, but not its effects. The hold ends at `limit` in any case.
  Hold(const Tree& tree, const Wait& wait, Instant limit);

  // Takes the result of judge() for the same arguments, and keeps it pending until the groups have held.
  // At the limit, groups that are online count as held, unless one of them has failed meanwhile.
  WaitResult refine(const Tree& tree, NodeSet members, const Wait& wait, WaitResult result, Instant now);
  void end(Instant now) { limit_ = std::min(limit_, now); }

  bool has_begun() const { return !watched_.empty(); }
  // When the result of refine() can change although the database does not.
  Instant next_check() const { return check_at_; }
  // Returns news for the waiting user once, or an empty string.
  std::string take_progress() { return std::exchange(progress_, {}); }
  // Appends the notes for a successful answer.
  void add_remarks(std::string* text) const;
  // The nodes that a group has left during the wait because it could not run there.
  NodeSet failed_on() const { return failed_on_; }

 private:
  struct Run {
    uint64_t generation = 0;
    uint64_t restarts = 0;
    size_t online = 0;  // resources
  };
  static Run read_run(const Tree& tree, NodeSet members, const Wait& wait, const std::string& group);
  void note_failures(const Tree& tree, NodeSet members, const Wait& wait);
  void begin(const Tree& tree, NodeSet members, const Wait& wait, Instant now);

  std::vector<std::string> groups_;     // All groups that the command may move or restart.
  std::map<std::string, Run> watched_;  // The groups that have been online since the move.
  Instant limit_, check_at_ = Instant::infinite();
  Instant since_;            // From when all watched groups have run. Never while one of them does not.
  std::string interrupted_;  // The last group that has stopped or restarted, until all groups have held.
  NodeSet failed_on_;
  std::set<std::string> poorly_connected_;  // on any node, before the move
  std::string move_failure_, progress_;
  bool is_cut_short_ = false;
};

// Returns the groups of a `node stop` that no node starts, because a takeover keeps Priority 0 offline.
// `members` must not contain the stopped node.
std::vector<std::string> groups_left_offline(const Tree& tree, NodeSet members, const Wait& wait);

}  // namespace holdfast::core
