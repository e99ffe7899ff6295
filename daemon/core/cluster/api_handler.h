// Handles API requests, and tracks the commands that clients wait for. Queries of the database are passed to
// another thread as Output::Question.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "core/cluster/event.h"
#include "core/cluster/output.h"
#include "core/commands/plan.h"
#include "core/explain/explain.h"
#include "core/failover/placement/situation.h"
#include "core/waits/hold.h"
#include "model/database/access.h"
#include "model/state/load.h"

namespace holdfast::core {

class CheckpointManager;
class Core;
class UpdateManager;

class ApiHandler {
 public:
  struct Around {
    const Core& core;
    UpdateManager& updates;
    CheckpointManager& checkpoints;
    std::function<Load(NodeId)> load_of;
    std::function<ClusterContext()> scheduler_input;
    std::function<uint64_t(const std::string& group)> request_checks;
    Output* out;
  };
  explicit ApiHandler(Around around) : around_(std::move(around)) {}

  void set_now(Instant now, uint64_t wall_ms) {
    now_ = now;
    wall_ms_ = wall_ms;
  }
  void on_request(const ApiRequested& e);
  void on_closed(uint64_t client);
  void on_planned(const Planned& e);
  // Answers the waits that have finished or timed out.
  void on_time();
  Instant next_deadline() const;
  bool is_awaited(Wait::Kind kind) const;
  // True while a local client of `node stop` waits for groups to run elsewhere.
  bool awaits_moved_groups() const;
  // The present commands no longer wait until their moves have held.
  void end_holds();
  // Answers all clients when the incarnation ends. A request to stop the node succeeds if its resources have
  // `ended`.
  void close(const std::string& why, bool ended);

 private:
  // The conflicting update may never commit, for example after a regroup.
  static constexpr Duration conflict_pause = Duration::milliseconds(100);
  static constexpr uint64_t no_client = UINT64_MAX;  // of a command that has been answered, but continues

  // A command that is not committed yet.
  struct Call {
    uint64_t client = 0;
    uint64_t id = 0;
    api::Command command;
    // Replaces the command for expensive plans, which run on another thread.
    std::function<Result<CommandPlan>(const Tree&, const CommandContext&)> plan;
    std::string who;
    Instant deadline;
    Instant received;
    Sequence planned_on;   // the newest committed update when the plan was made
    bool retried = false;  // Taken from `conflicted_`.
    // A stopping node takes no group back, so `node stop` first drains the node until the moves have held.
    enum class Stage : uint8_t { single, draining, drained } stage = Stage::single;
    Transaction resume = {};  // Takes back the pause of that drain.
    std::string drain_remark = {};
    Wait drain_wait = {};  // Its groups must still run when the node has left.
  };
  // A command whose plan was invalidated by another update.
  struct Conflicted {
    Call call;
    Instant since;
  };
  // A committed command whose client waits for its effect.
  struct Waiting {
    Call call;
    CommandPlan plan;
    uint64_t sequence = 0;
    bool was_pending = false;
    Instant check_at = {};
    Instant may_leave_at = {};  // For `node stop` of this node: its groups have run elsewhere long enough.
    Hold hold = {};
  };

  void answer(uint64_t client, api::Response response);
  void answer_error(uint64_t client, uint64_t id, const Error& error);
  // Answers with the sequence, or with the error.
  void answer_done(uint64_t client, uint64_t id, const Status& status, Sequence sequence);
  bool may_ask(const ApiRequested& e);
  void answer_elsewhere(
      const ApiRequested& e,
      std::function<Result<api::Response>(const Tree&, const std::deque<api::Event>&)> answer);
  void status(const ApiRequested& e);
  void read_tree(const ApiRequested& e);
  std::function<Load(NodeId)> loads_now() const;  // The result can be called on any thread.
  CommandContext context(const std::string& who) const;
  void judge_elsewhere(const ApiRequested& e);
  void explain_or_forecast(const ApiRequested& e);
  void recheck(const ApiRequested& e);
  void subscribe(const ApiRequested& e);
  void transact(const ApiRequested& e);
  void read_files(const ApiRequested& e);
  void take_files(const ApiRequested& e);
  void take_command(const ApiRequested& e);
  void start(Call call);
  void order(Call call, Result<CommandPlan> plan);
  void await_checks(Call call, const CommandPlan& plan);
  void on_conflict(Call call, const Error& error);
  void retry_conflicted();
  void committed(Waiting waiting);
  bool judge_waiting(Waiting& waiting);  // Returns true if the client was answered.
  // Replaces the plan of a `node stop` by the plan for its next stage. Leaves other commands unchanged.
  void plan_stage(Call& call, Result<CommandPlan>& plan);
  bool continue_drain(Waiting& waiting, const WaitResult& result);
  void finish_drain(Waiting& waiting, const WaitResult& result);
  bool stops_this_node(const Wait& wait) const;
  // Evaluates the wait and its hold as if the view had these members, and sends the progress.
  WaitResult judge_with_hold(Waiting& waiting, NodeSet members);
  void send_progress(const Call& call, std::string text);
  void answer_timeout(const Waiting& waiting, const WaitResult& result);
  void answer_success(const Waiting& waiting);
  // Answers a `node stop` whose node has left. `groups` is the result of its wait.
  void answer_stopped(Waiting& waiting, const WaitResult& groups);

  const Around around_;
  Instant now_;
  uint64_t wall_ms_ = 0;
  std::vector<Waiting> waiting_;
  using StateVersion = std::tuple<Sequence, Epoch, bool>;  // the database, the view, and whether it is ready
  StateVersion judged_on_;
  std::map<uint64_t, Call> being_planned_;  // by number
  uint64_t next_planning_ = 1;
  // Retried in order, one at a time, so that the commands of this node do not invalidate each other again.
  std::deque<Conflicted> conflicted_;
  bool retrying_ = false;
  bool has_ended_holds_ = false;                     // holdfastd was asked to stop.
  std::deque<Conflicted> unchecked_;                 // These commands wait for the checks of a standby.
  Call::Stage retried_stage_ = Call::Stage::single;  // valid while `retrying_`
};

}  // namespace holdfast::core
