// Powers a node off through its fence agent. Runs on the quorum owner, for one node at a time.
//
// Invariants:
//   F4  The action `off` runs only with a valid lease, after a committed request that names the victim's
//       Joins.
//   F5  A node that a request names does not fence.
//   F6  The power-off is recorded only after `status` has confirmed it, and the victim has left the view.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/fencing/fencing_task.h"
#include "model/fencing/fence_device.h"

namespace holdfast::core {

class PowerFencing : public FencingTask {
 public:
  PowerFencing(FailoverHost& host, std::function<void(FenceOrder)> order)
      : FencingTask(host), order_(std::move(order)) {}

  void on_view(NodeSet members) { seen_as_members_ = seen_as_members_ | members; }
  // Failed fences are tried again with the new settings.
  void on_settings_changed() { retries_failed_ = true; }
  void on_agent_finished(const FenceAgentFinished& result, Instant now);
  // Call in every step, also without a lease.
  void on_time(Instant now);
  // Kills the agent.
  void cancel();

 private:
  struct Run {
    enum class Step : uint8_t { pause, off, status, confirmed, failed };
    NodeId victim;
    uint64_t joins = 0;
    Step step = Step::pause;
    Instant deadline;    // of the step
    uint64_t order = 0;  // of the running agent, or 0
    int failures = 0;
    bool is_contradicted = false;  // by the heartbeats of the victim
    std::string problem;
  };

  void interrupt_unless_entitled();
  void kill_agent();
  bool is_named_by_request(Instant now);
  void evaluate_node(NodeId node, bool may_fence, Instant now);
  Duration delay_before_request(NodeId node) const;
  void request(NodeId node, const std::string& cause, Instant now);
  void withdraw(NodeId node, Instant now);
  void move_quorum_away(Instant now);
  void continue_run(Instant now);
  void start_agent(FenceAction action, Instant now);
  void fail_attempt(std::string problem, Instant now);
  void record_result(Instant now);

  const std::function<void(FenceOrder)> order_;
  std::optional<Run> run_;
  uint64_t last_order_ = 0;
  NodeSet seen_as_members_;
  // These times are as observed by this node, since it became the quorum owner.
  std::map<NodeId, Instant> needed_since_;
  Instant named_since_;
  bool retries_failed_ = false;
};

}  // namespace holdfast::core
