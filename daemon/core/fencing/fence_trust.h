// Tests whether a fence device belongs to its node. Each member asks the device of the next member.
//
// Invariants:
//   F7  A device is trusted only after it has reported "on" for a member, and only with the same settings.
//   F8  A device loses the trust if it reports "off" for a node that stays a member, except during a fence.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/fencing/fencing_task.h"
#include "model/fencing/fence_device.h"

namespace holdfast::core {

class FenceTrust : public FencingTask {
 public:
  FenceTrust(FailoverHost& host, std::function<void(FenceOrder)> order)
      : FencingTask(host), order_(std::move(order)) {}

  void on_agent_finished(const FenceAgentFinished& result, Instant now);
  // Tests the device of this node once, before the regular test continues.
  void suspect(NodeId node);
  // Call it only with a lease.
  void on_time(Instant now);

 private:
  struct Subject {
    NodeId node;
    uint64_t joins = 0;
    FenceDevice device;
    bool operator==(const Subject&) const = default;
  };
  struct Test {
    enum class Step : uint8_t { pause, asking, answered };
    Subject subject;
    Step step = Step::pause;
    Instant deadline;  // of the step
    FenceAgentFinished result;
    Duration failure_pause;  // zero unless the previous run has failed
  };

  std::optional<Subject> find_subject() const;
  void ask(Instant now);
  void record(Instant now);

  const std::function<void(FenceOrder)> order_;
  std::optional<Test> test_;
  NodeSet suspects_;
  uint64_t last_order_ = 0;
};

}  // namespace holdfast::core
