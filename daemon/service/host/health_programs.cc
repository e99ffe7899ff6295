#include "service/host/health_programs.h"
#include <algorithm>
#include <utility>
#include "base/process/process.h"
#include "base/process/search_path.h"
#include "base/text/utf8.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "journal/journal.h"
#include "model/properties/bounds.h"

namespace holdfast {
namespace {

constexpr size_t logged_bytes_max = 500;

struct HealthRun {
  std::string failure;  // without the output, because all users can read it
  std::string output;
};

// timeout(1) kills the whole process group, even if holdfastd has exited meanwhile.
HealthRun run_health_program(const core::HealthCheck& check, const std::string& node_name) {
  const std::string seconds = std::to_string(check.interval.ms() / 1000);
  const Instant begun = uptime_now();
  const auto outcome = run_program(
      {"timeout", "--signal=KILL", seconds, "/bin/sh", "-c", check.command},
      check.interval + Duration::seconds(1), {},
      {.environment = {search_path, "HOLDFAST_GROUP=" + check.group, "HOLDFAST_NODE=" + node_name}});
  if (outcome && outcome->exit_code == 0) return {};
  std::string output = outcome ? outcome->output : outcome.error().text();
  if (uptime_now() - begun >= check.interval * 9 / 10 && (!outcome || outcome->exit_code > 128))
    return {fmt::format("times out after {} s", seconds), std::move(output)};
  constexpr int command_not_found = 127;
  if (outcome && outcome->exit_code == command_not_found)
    return {"exits with status 127, which means that a command was not found", std::move(output)};
  return {outcome ? fmt::format("exits with status {}", outcome->exit_code) : "cannot be started",
          std::move(output)};
}

}  // namespace

Instant HealthPrograms::start_due(const std::vector<core::HealthCheck>& checks) {
  const Instant now = uptime_now();
  Instant next = Instant::infinite();
  auto previous = std::exchange(runs_, {});
  for (const auto& check : checks) {
    auto& runs = runs_[check.group] = std::move(previous[check.group]);
    if (!runs) runs = std::make_shared<Runs>();
    if ((runs->started_at.is_never() || now >= runs->started_at + check.interval) && !runs->is_running) {
      runs->started_at = now;
      runs->is_running = true;
      const bool has_started =
          start_thread("health", false, [check, runs, node_name = node_name_, report = report_] {
            const auto [failure, output] = run_health_program(check, node_name);
            if (std::exchange(runs->last_failure, failure) != failure && !failure.empty())
              log(Priority::warning,
                  with_reason(fmt::format("The health program of group '{}' {}", check.group, failure),
                              in_one_line(trim(output), logged_bytes_max)));
            report(core::HealthChecked{check.group, check.command, failure});
            runs->is_running = false;
          });
      if (!has_started) {
        runs->is_running = false;
        report_(core::HealthChecked{check.group, check.command, "cannot be started"});
      }
    }
    next = std::min(next, std::max(runs->started_at + check.interval, now + core::probe_timeout));
  }
  return next;
}

}  // namespace holdfast
