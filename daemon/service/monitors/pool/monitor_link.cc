#include "service/monitors/pool/monitor_link.h"

#include <utility>

#include "base/time/lifetimes.h"

namespace holdfast {
namespace {

// Until it has answered Hello it gets no grants, and so is not asked whether it runs.
constexpr Duration greeting_patience = hello_max * 2;
constexpr Duration shutdown_patience = Duration::seconds(6);
// One that was killed, or does not answer, is looked at so often: a thread that hangs in the kernel keeps the
// socket open, so nothing else tells of its end.
constexpr Duration poll_interval = Duration::milliseconds(500);
constexpr int grants_unanswered_suspicious = 3;
constexpr Backoff pause_before_start(Duration::milliseconds(100), Duration::seconds(5));
// One that has lived so long is started again at once.
constexpr Duration sound_life = Duration::seconds(30);
// A monitor is asked whether it runs along with a grant, since it wakes up then anyway.
constexpr Duration ask_every = Duration::seconds(2);
// Time in which the service did not run either proves nothing against a monitor: so many grants must have
// gone out since it was asked.
constexpr int grants_unanswered_max = 10;

}  // namespace

MonitorLink::MonitorLink(MonitorHost& host, MonitorLinkConfig config, Handlers handlers)
    : host_(host),
      config_(std::move(config)),
      handlers_(std::move(handlers)),
      before_start_(pause_before_start) {}

void MonitorLink::start() {
  auto process = host_.start(
      config_, [this](const monitor::FromMonitor& message) { heard(message); }, [this] { died(); });
  if (process) {
    state_ = Running{std::move(*process), {}, {}, -1, {}, {}};
    std::get<Running>(state_).time_limit = host_.after(greeting_patience, [this] {
      auto& running = std::get<Running>(state_);
      running.story.hung = "the monitor process did not answer at startup and was killed";
      kill(running);
    });
    monitor::ToMonitor hello;
    *hello.mutable_hello() = config_.hello;
    return send(hello);
  }
  handlers_.trace(fmt::format("Cannot start the resource monitor: {}", process.error().text()));
  // Out of the caller's stack: it may be in the middle of a step.
  state_ = Resting{host_.after({}, [this, why = process.error().text()] {
    const core::MonitorDied death{why, config_.name, "", false, {}, false};
    start_later();
    handlers_.tell(death);
  })};
}

void MonitorLink::adopt(const monitor::Handover& handover) {
  auto process = host_.adopt(
      handover, [this](const monitor::FromMonitor& message) { heard(message); }, [this] { died(); });
  state_ = Running{std::move(process), {host_.now(), {}, {}}, {}, -1, {}, {}};
}

void MonitorLink::send(const monitor::ToMonitor& message) {
  auto* running = std::get_if<Running>(&state_);
  if (running == nullptr) return;
  running->process->send(message);
  if (message.has_grant()) ask_whether_it_runs(*running);
}

void MonitorLink::watch() {
  if (!std::exchange(config_.watchdog_later, false) || config_.watchdog.empty()) return;
  monitor::ToMonitor m;
  m.set_watch(true);
  send(m);
}

void MonitorLink::heard(const monitor::FromMonitor& m) {
  auto& running = std::get<Running>(state_);
  if (m.has_hello()) {
    if (m.hello().version() == 0) {
      handlers_.trace(
          fmt::format("Cannot use the resource monitor, because its protocol version is incompatible with "
                      "holdfastd: {}. Reinstall Holdfast, then run: systemctl restart holdfastd",
                      m.hello().text()));
      return kill(running);
    }
    running.story.greeted_at = host_.now();
    if (!shutdown_done_) running.time_limit.reset();
    return handlers_.tell(core::MonitorStarted{config_.name, m.hello().pid()});
  }
  if (m.all_terminated()) return;  // its exit is what counts
  if (m.body_case() == monitor::FromMonitor::kPong) {
    running.unanswered = -1;
    if (running.story.hung.empty() && !running.story.faulting_plugin.hangs()) running.look.reset();
    return;
  }
  if (m.body_case() == monitor::FromMonitor::kUnwatched) return handlers_.unwatched(m.unwatched());
  if (m.has_faulting_plugin()) {
    running.story.faulting_plugin = m.faulting_plugin();
    if (m.faulting_plugin().hangs()) look_for_its_end(running);  // it ends for that
    return;
  }
  handlers_.tell(core::MonitorSaid{m, config_.name});
}

// Its main loop judges leases and calls that hang; nobody in it judges the main loop.
void MonitorLink::ask_whether_it_runs(Running& running) {
  const Instant now = host_.now();
  if (running.unanswered >= 0) {
    if (++running.unanswered == grants_unanswered_suspicious) look_for_its_end(running);
    if (running.unanswered < grants_unanswered_max || now - running.asked_at < monitor_answer_max) return;
    running.story.hung = fmt::format("the monitor process did not answer for {} ms and was killed",
                                     (now - running.asked_at).ms());
    handlers_.trace(
        fmt::format("The resource monitor with PID {} hung: {}", running.process->pid(), running.story.hung));
    running.unanswered = -1;
    running.asked_at = now;
    return kill(running);
  }
  if (now - running.asked_at < ask_every) return;
  running.asked_at = now;
  running.unanswered = 0;
  monitor::ToMonitor m;
  m.set_ping(1);
  running.process->send(m);
}

void MonitorLink::kill(Running& running) {
  running.process->kill();
  look_for_its_end(running);
}

void MonitorLink::look_for_its_end(Running& running) {
  running.look = host_.after(poll_interval, [this] {
    auto& running = std::get<Running>(state_);
    if (running.process->can_act()) return look_for_its_end(running);
    handlers_.trace(
        fmt::format("The resource monitor with PID {} has exited, except for a thread that hangs in the "
                    "kernel. Find the hung device with: journalctl -k",
                    running.process->pid()));
    died();
  });
}

void MonitorLink::died() {
  Running ended = std::move(std::get<Running>(state_));
  state_ = Burying{std::move(ended.story),
                   host_.reap(std::move(ended.process), config_,
                              [this](const MonitorHost::ReapResult& burial) { buried(burial); })};
}

void MonitorLink::buried(const MonitorHost::ReapResult& burial) {
  const Burying ended = std::move(std::get<Burying>(state_));
  left_.clear();
  if (burial.left) keep(*burial.left);
  if (shutdown_done_) return finish();
  if (!ended.story.greeted_at.is_never() && host_.now() - ended.story.greeted_at >= sound_life)
    before_start_.start_over();
  if (burial.left)
    start_later();
  else
    sweep_later();
  handlers_.tell(death(ended.story, burial));
}

core::MonitorDied MonitorLink::death(const Story& story, const MonitorHost::ReapResult& burial) const {
  std::string why = burial.how;
  if (!burial.left) why += "; " + burial.left.error().text();
  if (!story.hung.empty()) why = story.hung;
  const std::string& faulting_plugin = story.faulting_plugin.resource();
  if (!faulting_plugin.empty())
    why = fmt::format("the plug-in of '{}' {} in {}; {}", faulting_plugin,
                      story.faulting_plugin.hangs() ? "hung" : "crashed", story.faulting_plugin.call(), why);
  return {why, config_.name, faulting_plugin, false, left_, !burial.left};
}

void MonitorLink::keep(const FailedStopsByDirectory& found) {
  for (const auto& [folder, left] : found) {
    left_.insert(left_.end(), left.begin(), left.end());
    handlers_.left(folder, left);
  }
}

void MonitorLink::sweep_later() {
  state_ = Unswept{host_.after(before_sweep_.next(), [this] {
    state_ = Unswept{
        host_.clear(config_, [this](const Result<FailedStopsByDirectory>& found) { swept(found); }), true};
  })};
}

void MonitorLink::swept(const Result<FailedStopsByDirectory>& found) {
  if (found) keep(*found);
  if (shutdown_done_) return finish();
  if (!found) {
    handlers_.trace(found.error().text());
    return sweep_later();
  }
  before_sweep_.start_over();
  start_later();
  handlers_.swept();
}

void MonitorLink::start_later() {
  state_ = Resting{host_.after(before_start_.next(), [this] { start(); })};
}

void MonitorLink::shutdown(std::function<void(const std::vector<core::Left>&)> done) {
  shutdown_done_ = std::move(done);
  if (auto* running = std::get_if<Running>(&state_)) {
    monitor::ToMonitor m;
    m.set_shutdown(true);
    running->process->send(m);
    running->time_limit = host_.after(shutdown_patience, [this] {
      handlers_.trace(
          "The resource monitor did not exit in time; killing it and force-stopping its resources");
      kill(std::get<Running>(state_));
    });
    return;
  }
  const auto* unswept = std::get_if<Unswept>(&state_);
  const bool goes_on = std::holds_alternative<Burying>(state_) || (unswept != nullptr && unswept->sweeping);
  if (!goes_on) finish();
}

void MonitorLink::finish() {
  state_ = Over{};
  std::exchange(shutdown_done_, nullptr)(left_);
}

}  // namespace holdfast
