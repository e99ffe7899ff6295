#include "inspector.h"

#include <atomic>
#include <mutex>
#include <thread>
#include <utility>

#include "base/published_names.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "package_update.h"
#include "preflight.h"
#include "processes.h"
#include "service_needs.h"

namespace holdfast {
namespace {

constexpr Duration inspection_interval = Duration::seconds(60), inspection_retry = Duration::seconds(5);
// A server with many databases is asked less often.
constexpr int64_t pause_per_duration = 50;
constexpr Duration step_timeout = Duration::seconds(20);
// Planned stops wait for announced needs, so a hung inspection must not announce them forever.
constexpr Duration announcement_max = Duration::seconds(120);

}  // namespace

// The thread writes the results, and then sets `is_done`.
struct UnitInspector::Inspection {
  std::string unit, control_group, command, request;
  Duration started_at;
  bool is_first = false, is_periodic = false;

  RunningFiles running;
  std::optional<std::vector<std::string>> early_start;
  std::string unit_package;
  Status packages_read;
  std::optional<Result<ServiceNeeds>> needs;
  Findings findings;
  Duration duration;

  std::atomic<bool> is_done = false, is_cancelled = false;
  std::mutex mutex;  // The host is valid while this is held and `is_cancelled` is false.

  Status read_packages() {
    if (is_first) {
      HOLDFAST_TRY(const auto files, files_of_unit(unit, running.program, step_timeout));
      HOLDFAST_TRY(auto names, unconfigured_packages(files, packages::State::being_replaced));
      if (!names.empty() || (!running.replaced.empty() && packages::last_change() > started_at))
        early_start = std::move(names);
    }
    if (is_periodic && !early_start) {
      HOLDFAST_TRY(unit_package, package_of_unit(unit, step_timeout));
    }
    return {};
  }

  void run() {
    const Instant begun = uptime_now();
    running = read_running_files(units::ControlGroup(control_group));
    packages_read = read_packages();
    if (!is_periodic || early_start || command.empty() || running.main_pid == 0) return;
    needs = list_needs(command, unit, running.main_pid, [this] { return !is_cancelled; });
    if (*needs) findings = check_needs(**needs, command, unit, "NODE", uptime_now() + step_timeout);
    if (!*needs && needs->error().code == ErrorCode::corrupt)
      findings.problems.push_back(
          {ErrorCode::corrupt, 0, "the configuration of the service has an error",
           "Show the error on the owner with: journalctl -u holdfastd -r -g 'status 78'"});
    duration = uptime_now() - begun;
  }
};

void UnitInspector::cancel() {
  if (const auto inspection = std::exchange(running_, nullptr)) {
    const std::lock_guard lock(inspection->mutex);
    inspection->is_cancelled = true;
  }
}

void UnitInspector::end_announcement() {
  if (std::exchange(announced_until_, std::nullopt)) announce_needs(host_, "", unit_);
}

void UnitInspector::start_over() {
  cancel();
  has_new_needs_ = true;
  hurry();
}

void UnitInspector::on_start(Duration started_at) {
  start_over();
  started_at_ = started_at;
  is_first_ = true;
  failures_ = 0;
  start_problem_.clear();
  host_.publish(published_name::checked, "0");
}

bool UnitInspector::configure(const sdk::Context& context, const std::string& unit) {
  resource_ = context.resource();
  if (std::exchange(unit_, unit) != unit) program_.clear();
  const std::string command = needs_command(context, unit), request = context.text(check_request);
  const bool is_requested = std::exchange(request_, request) != request;
  if (std::exchange(command_, command) != command) start_over();
  if (is_requested) hurry();
  return is_requested;
}

void UnitInspector::begin_if_due(const std::string& control_group) {
  if (running_) return;
  const bool is_periodic = uptime_now() >= due_;
  const Duration changed_at = packages::last_change();
  if (std::exchange(packages_changed_at_, changed_at) == changed_at && !is_periodic) return;
  if (is_periodic) due_ = Instant::infinite();
  if (std::exchange(has_new_needs_, false)) {
    announced_until_ = uptime_now() + announcement_max;
    announce_needs(host_, command_, unit_);
  }
  running_ = std::make_shared<Inspection>();
  Inspection& inspection = *running_;
  inspection.unit = unit_;
  inspection.control_group = control_group;
  inspection.command = command_;
  inspection.request = request_;
  inspection.started_at = started_at_;
  inspection.is_first = is_first_;
  inspection.is_periodic = is_periodic;
  std::thread([shared = running_, host = host_] {
    shared->run();
    shared->is_done = true;
    const std::lock_guard lock(shared->mutex);
    if (!shared->is_cancelled) host.request_check();
  }).detach();
}

std::optional<std::vector<std::string>> UnitInspector::publish_result() {
  if (announced_until_ && uptime_now() >= *announced_until_) end_announcement();
  if (!running_ || !running_->is_done) return std::nullopt;
  const auto done = running_;
  cancel();
  if (!done->running.program.empty())
    host_.publish(published_name::main_program, program_ = done->running.program);
  const auto& replaced = done->running.replaced;
  host_.publish_if_set(
      "Note.Replaced",
      replaced.empty() || done->early_start
          ? ""
          : fmt::format("the service still runs the old version of {}{} (Restart it, with a short outage: "
                        "holdfast resource restart {})",
                        replaced.contains(program_) ? program_ : *replaced.begin(),
                        replaced.size() > 1 ? fmt::format(" and of {} more", replaced.size() - 1) : "",
                        shell_word(resource_)));
  if (done->packages_read) is_first_ = false;
  if (!done->is_periodic) return done->early_start;

  Status result = done->packages_read;
  if (result && !done->early_start) host_.publish_if_set(published_name::unit_package, done->unit_package);
  if (done->needs && *done->needs) {
    publish_needs(host_, done->command, done->unit, **done->needs);
  } else if (done->needs) {
    result = fail(done->needs->error());
  }
  // The monitor publishes the same problem after the next review, but a drill reads it at once.
  const auto& problems = done->findings.problems;
  if (!done->needs || *done->needs || !problems.empty())
    if (const std::string text = problems.empty() ? "" : problems.front().text();
        std::exchange(start_problem_, text) != text)
      host_.publish_if_set("StartProblem", text);
  if (const std::string text = result ? "" : result.error().text();
      std::exchange(logged_, text) != text && !result)
    host_.warn(fmt::format("Cannot find out what {} needs on other nodes: {}", unit_, text));
  host_.publish_if_set(
      "Note.Unchecked",
      result || !problems.empty()
          ? ""
          : fmt::format("Cannot find out what the service needs on other nodes: {} (Show the cause with: "
                        "journalctl -u holdfastd)",
                        result.error().message));
  end_announcement();
  host_.publish(published_name::checked, done->request.empty() ? "0" : done->request);
  // A server that has just started may not accept connections yet.
  failures_ = result ? 0 : failures_ + 1;
  const Duration pause =
      failures_ == 0 ? inspection_interval : std::min(inspection_retry * failures_, inspection_interval);
  due_ = std::min(due_, uptime_now() + std::max(pause, std::min(done->duration * pause_per_duration,
                                                                inspection_interval * 5)));
  return done->early_start;
}

}  // namespace holdfast
