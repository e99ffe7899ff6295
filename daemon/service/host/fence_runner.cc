#include "service/host/fence_runner.h"
#include "base/threads/thread_pool.h"
#include "check/node/fence_agent.h"
#include "journal/journal.h"

namespace holdfast {

void FenceRunner::execute(const core::FenceOrder& order) {
  const auto& wanted = order.is_test ? wanted_test_ : wanted_;
  *wanted = order.id;
  if (order.id == 0) return;
  const bool has_started = start_thread("fence", false, [order, wanted, report = report_] {
    const auto is_wanted = [&] { return *wanted == order.id; };
    if (!is_wanted()) return;
    const std::string run = fmt::format("the action '{}' of {} for node '{}'",
                                        order.action == core::FenceAction::off ? "off" : "status",
                                        order.device.agent, order.device.node);
    const Priority priority = order.is_test ? Priority::debug : Priority::notice;
    log(priority, "Running " + run);
    const FenceAgentOutcome outcome = run_fence_agent(order.device, order.action, is_wanted);
    if (!is_wanted()) return log(priority, "Cancelled " + run);
    if (outcome.power == core::Power::unknown)
      log(Priority::error,
          with_reason(fmt::format("Cannot complete {}: the agent {}", run, outcome.failure), outcome.output));
    report(core::FenceAgentFinished{order.id, outcome.power, outcome.failure, order.is_test});
  });
  if (!has_started)
    report_(core::FenceAgentFinished{order.id, core::Power::unknown, "cannot be started", order.is_test});
}

}  // namespace holdfast
