// Validates an API command and turns it into one transaction.
//
// A plan is made against one state of the tree and committed later. Its preconditions turn a race into
// `conflict`, after which the caller plans again. Changes to objects or their references increment `cluster
// Structure`, which serializes them. The functions are pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/error.h"
#include "base/ids.h"
#include "core/failover/placement/situation.h"
#include "core/waits/wait.h"
#include "model/configuration/effects.h"
#include "model/database/tree.h"
#include "model/state/load.h"
#include "proto/api.pb.h"

namespace holdfast::core {

struct CommandContext {
  NodeId self;                             // The planning node.
  NodeSet members;                         // The members of the current view.
  std::map<NodeId, uint32_t> version_max;  // The highest protocol version of each member.
  uint64_t wall_time_ms = 0;
  std::string who;                      // Such as "root via holdfast".
  std::function<Load(NodeId)> load_of;  // May be empty if no load is known.
  bool stored = false;                  // True if the values come from a database instead of a user.
  // Part of a whole configuration. Settings that an earlier release accepted cause warnings, not refusals.
  bool whole_configuration = false;
  // The batch names every change (Apply.complete), so a command changes no other object.
  bool complete = false;
  LiveFacts live = {};
  bool is_undo = false;        // of an unconfirmed change
  bool replaces_node = false;  // The next command of the batch adds the evicted node again.
};

struct CommandPlan {
  Transaction transaction;  // Has no changes if the state is already as requested.
  std::string cause;        // "move group 'web' to node 'n2', asked by root via holdfast"
  Wait wait;
  std::string text;                   // The result, such as the id of a new node.
  std::string remark;                 // An optional note for the user.
  std::vector<std::string> stopped;   // The running groups that the command stops, other than those it names.
  std::vector<std::string> warnings;  // The risks for services.
  // If this is set, the caller must plan again later, because a standby may yet prove unfit.
  std::string pending_checks;
  Effects effects;  // of a dry run
};

// Returns invalid_argument, not_found, already_exists, permission, unsupported, full, or busy if the current
// state forbids the command.
Result<CommandPlan> plan_command(const Tree& tree, const api::Command& command,
                                 const CommandContext& context);

// Like plan_command(), but also applies Command.expected. A preview must not use this function, because the
// result would let any user guess secrets.
Result<CommandPlan> plan_expected_command(const Tree& tree, const api::Command& command,
                                          const CommandContext& context);

// Plans several commands as one update. Each command sees the result of the earlier commands, but the rules
// that connect objects apply only to the final state. With confirm_s, the update also stores the undo
// commands (confirmation.h).
Result<CommandPlan> plan_apply(const Tree& tree, const api::Apply& apply, const CommandContext& context);

// The result of planning on another thread.
struct Planned {
  uint64_t call = 0;
  std::shared_ptr<Result<CommandPlan>> plan;
};

}  // namespace holdfast::core
