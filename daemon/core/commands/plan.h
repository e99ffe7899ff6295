// plan_command: turns a command of the API into one transaction, with everything checked that can be checked
// now.
//
// A plan is made against one state of the tree and ordered later. What it relied on is in its preconditions,
// so that a race ends in `conflict` and not in damage; the caller then plans again, a few times. Changes to
// what objects there are and how they refer to each other also count up `cluster Structure`, which orders
// them among themselves. Pure: no clock, no randomness; wall time and the asking person come in the context.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/error.h"
#include "base/ids.h"
#include "core/commands/wait.h"
#include "model/database/tree.h"
#include "model/state/load.h"
#include "proto/api.pb.h"

namespace holdfast::core {

struct CommandContext {
  NodeId self;                             // who plans
  NodeSet members;                         // of the present view
  std::map<NodeId, uint32_t> version_max;  // of the members: the highest version that each speaks
  uint64_t wall_time_ms = 0;
  std::string who;                      // "root via holdfast", for the cause
  std::function<Load(NodeId)> load_of;  // of the members; empty: no load is known
  bool stored = false;                  // the values come out of a database, nobody typed them
  // Part of a whole configuration. Settings that an earlier release accepted cause warnings, not refusals.
  bool whole_configuration = false;
};

struct CommandPlan {
  Transaction transaction;  // without changes: everything is already as asked; only the wait is left
  std::string cause;        // "move group 'web' to node 'n2', asked by root via holdfast"
  Wait wait;
  std::string text;    // the answer's text, such as the id of a new node
  std::string remark;  // something the asking person should know; often empty
};

// Errors say what failed, on which object, why, and in the hint what to do next:
// invalid_argument, not_found, already_exists, busy (the state does not allow it now), permission,
// unsupported, full.
Result<CommandPlan> plan_command(const Tree& tree, const api::Command& command,
                                 const CommandContext& context);

// Several commands as one update: each is judged as if those before it were done. With confirm_s the way back
// is kept in the database until it is confirmed (confirmation.h).
Result<CommandPlan> plan_apply(const Tree& tree, const api::Apply& apply, const CommandContext& context);

// What was planned outside of the core comes back to it.
struct Planned {
  uint64_t call = 0;
  std::shared_ptr<Result<CommandPlan>> plan;
};

}  // namespace holdfast::core
