// The rules M6 to M11 for a running mirror, as a pure function. See docs/internals/protocols/mirror.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kmod/user/mirror_gate.h"
#include "resources/md-mirror/halves.h"

namespace holdfast::mirror {

// A half in the array.
struct Member {
  std::string identity;
  int slot = 0;
  bool in_sync = false;  // never together with `faulty`
  bool faulty = false;
  bool blocked = false;  // The superblocks do not show its failure yet.
  bool bad_blocks = false;
  bool is_reserved = false;
  gates::Errors errors;  // since it joined the array
};

struct Running {
  std::vector<Member> members;
  bool is_resyncing = false;  // after a crash, so both halves are in sync for MD, but may differ
  bool may_guarantee = false;
  // The identities that the mirror gate was watching before the errors were read.
  std::set<std::string> watched;
  MirrorRecord record;  // as last published
  bool is_committed = false;
  std::optional<Half> returning;  // A reserved disk that may be added.
};

// Publish the record, set the watch, and then act. Evaluate again after any change.
struct Plan {
  MirrorRecord record;  // with the old serial
  std::set<std::string> watch;
  std::string forgiven;  // Accept the present errors of this half.
  std::string removed;   // Remove this half from the array.
  bool adds = false;     // Add the returning half.
  bool copies_all = false;
};

// Fails if the mirror must fail.
Result<Plan> plan_running(const Running& now);

// `witnesses` has the names of each witness's array. A witness without names may be in any array.
bool has_majority_outside(const std::set<std::string>& array,
                          const std::map<std::string, std::set<std::string>>& witnesses);

}  // namespace holdfast::mirror
