// Protects data that no reservation fences: a group waits for the watchdog reset of its old owner, or for a
// confirmed power-off. See docs/internals/protocols/node-fencing.md.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/fencing/fence_trust.h"
#include "core/fencing/power_fencing.h"
#include "core/fencing/reset_promises.h"
#include "core/fencing/reset_waits.h"

namespace holdfast::core {

class NodeFencing {
 public:
  NodeFencing(FailoverHost& host, bool has_watchdog, ResetPromises::Callbacks callbacks,
              std::function<void(FenceOrder)> order)
      : host_(host),
        promises_(host, has_watchdog, std::move(callbacks)),
        waits_(host),
        trust_(host, order),
        power_(host, std::move(order)) {}

  void on_view(NodeSet members);
  void on_ready();
  void on_committed(const std::vector<ChangeNotice>& notices);
  void on_agent_finished(const FenceAgentFinished& result, Instant now);
  void suspect_device(NodeId node) { trust_.suspect(node); }
  void on_time(Instant now);
  Instant next_deadline() const;

  ResetPromises& promises() { return promises_; }
  const ResetPromises& promises() const { return promises_; }
  PowerFencing& power() { return power_; }

 private:
  void track(const std::string& group);
  void look_again();

  FailoverHost& host_;
  ResetPromises promises_;
  ResetWaits waits_;
  FenceTrust trust_;
  PowerFencing power_;
  std::set<std::string> groups_;  // with AwaitReset or a promise, so that other groups cost no time
};

}  // namespace holdfast::core
