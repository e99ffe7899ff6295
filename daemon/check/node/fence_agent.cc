#include "check/node/fence_agent.h"

#include <algorithm>
#include <future>

#include "base/process/search_path.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast {
namespace {

constexpr size_t agent_output_bytes_max = 500;
constexpr int agent_status_off = 2;  // the exit status of the action `status`

std::string agent_input(const core::FenceDevice& device, core::FenceAction action) {
  std::string input = action == core::FenceAction::off ? "action=off\n" : "action=status\n";
  for (const auto* parameters : {&device.options, &device.secrets})
    for (const auto& [name, value] : *parameters) input += fmt::format("{}={}\n", name, value);
  return input;
}

std::string printable_output(const core::FenceDevice& device, std::string output) {
  for (const auto& [name, secret] : device.secrets)
    for (size_t at = output.find(secret); !secret.empty() && at != std::string::npos;
         at = output.find(secret, at + 3))
      output.replace(at, secret.size(), "***");
  return in_one_line(trim(output), agent_output_bytes_max);
}

api::FenceDeviceTest test_fence_device(const std::string& node, Result<core::FenceDevice> device,
                                       bool has_problem, Duration limit) {
  api::FenceDeviceTest test;
  test.set_node(node);
  if (!device) {
    test.set_error(device.error().text());
    return test;
  }
  device->timeout = std::min(device->timeout, limit);
  const FenceAgentOutcome outcome = run_fence_agent(*device, core::FenceAction::status);
  if (outcome.power == core::Power::unknown)
    test.set_error(
        with_reason(fmt::format("{} {}", in_one_line(device->agent), outcome.failure), outcome.output));
  test.set_is_off(outcome.power == core::Power::off);
  test.set_contradicts_record(test.is_off() || (has_problem && outcome.power == core::Power::on));
  test.set_agent(device->agent);
  return test;
}

}  // namespace

// timeout(1) kills the agent even if holdfastd has exited meanwhile.
FenceAgentOutcome run_fence_agent(const core::FenceDevice& device, core::FenceAction action,
                                  const KeepWaiting& keep_waiting) {
  using core::Power;
  constexpr int not_executable = 126, not_installed = 127, killed = 128;
  const std::string seconds = std::to_string(device.timeout.ms() / 1000);
  const Instant begun = uptime_now();
  const auto ran =
      run_program({"timeout", "--signal=KILL", seconds, device.agent}, device.timeout + Duration::seconds(1),
                  keep_waiting, {.environment = {search_path}, .input = agent_input(device, action)});
  std::string output = printable_output(device, ran ? ran->output : ran.error().text());
  if (ran && ran->exit_code == 0)
    return {action == core::FenceAction::off ? Power::off : Power::on, {}, output};
  if (ran && ran->exit_code == agent_status_off && action == core::FenceAction::status)
    return {Power::off, {}, output};
  if (uptime_now() - begun >= device.timeout * 9 / 10 && (!ran || ran->exit_code > killed))
    return {Power::unknown, fmt::format("times out after {} s", seconds), output};
  if (!ran || ran->exit_code == not_executable || ran->exit_code == not_installed)
    return {Power::unknown, "cannot be started", output};
  return {Power::unknown, fmt::format("exits with status {}", ran->exit_code), output};
}

std::vector<api::FenceDeviceTest> test_fence_devices(const core::Tree& tree, NodeSet nodes, Duration limit) {
  std::vector<std::future<api::FenceDeviceTest>> running;
  for (const NodeId node : nodes)
    if (auto device = core::fence_device_of(tree, node);
        device || device.error().code != ErrorCode::not_found)
      running.push_back(std::async(
          std::launch::async | std::launch::deferred, test_fence_device, core::node_name(tree, node),
          std::move(device), !tree.get(core::node_path(node), core::node::FenceTestProblem).empty(), limit));
  std::vector<api::FenceDeviceTest> tests;
  tests.reserve(running.size());
  for (auto& test : running) tests.push_back(test.get());
  return tests;
}

}  // namespace holdfast
