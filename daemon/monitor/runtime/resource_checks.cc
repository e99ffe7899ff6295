// The checks of an online resource, and their consequences.
#include <syslog.h>
#include <algorithm>
#include "base/time/resource_times.h"
#include "monitor/runtime/context.h"
#include "monitor/runtime/resource.h"
#include "proto/published.h"

namespace holdfast::monitor {
namespace {

// After a failure, the time for a cancelled call to return and make way for offline.
constexpr Duration cancel_timeout = Duration::seconds(4);
constexpr Duration update_check_interval = Duration::milliseconds(250);

}  // namespace

// A check may run up to a tenth early to share a wake-up, which costs more than most checks.
Instant Resource::next_check(Instant now, Duration every) {
  const Instant due = now + every;
  return due - Duration{due.ns % (every.ns / 10)};
}

bool Resource::follows_update() const {
  return glue_->published().contains(published_name::update);
}

Instant Resource::next_is_alive(Instant now) const {
  const Duration every = follows_update() ? update_check_interval : is_alive_every_;
  const auto* up = std::get_if<Up>(&life_);
  const bool is_new = up == nullptr || up->thorough_checks < early_checks;
  return next_check(now, is_new ? std::min(every, early_check_interval) : every);
}

void Resource::check(Instant now) {
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr) return;
  if (up->event == Up::Event::fired && now >= up->event_deadline)
    return failed("The resource reported a failure.", now);
  if (call_ || grip_ != Grip::free) return;
  if (now >= up->is_alive_at) {
    up->is_alive_at = Instant::infinite();  // The plug-in can request another check meanwhile.
    call(Step::is_alive, now, entry(plugin_.table->is_alive));
  } else if (up->event_fd < 0 && now >= up->looks_alive_at) {
    call(Step::looks_alive, now, entry(plugin_.table->looks_alive));
  } else if (now >= up->review_at) {
    review(now);
  }
}

void Resource::finished_check(Step step, const Outcome& outcome, Instant now) {
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr) return;
  // A stop by a package update is not a failure.
  if (step == Step::event && outcome.code == HOLDFAST_OK && follows_update()) step = Step::is_alive;
  if (step == Step::is_alive) {
    up->thorough_checks = std::min(up->thorough_checks + 1, early_checks);
    up->is_alive_at = std::min(up->is_alive_at, next_is_alive(now));
  }
  up->looks_alive_at = next_check(now, looks_alive_every_);
  if (outcome.code == HOLDFAST_OK && step != Step::event) {
    if (step == Step::is_alive) up->thorough_failed = false;
    if (!up->thorough_failed) up->failed_checks = 0;
    if (step == Step::looks_alive) return report_published();
    // Only the thorough check shows that a resource has recovered in maintenance.
    if (up->event == Up::Event::told) up->event = Up::Event::awaited;
    return set_finding(published_name::failed_check, "");
  }
  if (step != Step::event && grip_ != Grip::free) return;
  std::string why = outcome.text;
  if (why.empty())
    why = step == Step::event ? "The resource reported a failure." : "The health check failed.";
  const bool is_stopping = outcome.code == HOLDFAST_PENDING;
  const bool is_certain =
      is_stopping || outcome.code == HOLDFAST_NOT_FOUND || outcome.code == HOLDFAST_CONFLICT;
  if (!is_certain && tolerates(step, why)) return;
  const bool has_code = outcome.code == HOLDFAST_CONFLICT || (step != Step::event && outcome.code > 0);
  failed(why, now, has_code ? outcome.code : HOLDFAST_IO, is_stopping);
}

// Counts a failed check. Returns true if the resource stays online.
bool Resource::tolerates(Step step, const std::string& why) {
  auto* up = std::get_if<Up>(&life_);
  const uint32_t limit = configured_.tolerated_check_failures();
  if (up == nullptr || step == Step::event) return false;
  if (configured_.awaits_storage()) return true;
  if (up->failed_checks >= limit) return false;
  up->thorough_failed = up->thorough_failed || step == Step::is_alive;
  around_.log(LOG_WARNING, name_,
              fmt::format("Tolerating failed check {} of {} (ToleratedCheckFailures): {}",
                          ++up->failed_checks, limit, why));
  return true;
}

// `is_stopping`: the resource has begun an orderly stop by itself.
void Resource::failed(const std::string& why, Instant now, uint32_t error, bool is_stopping) {
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr) return;
  // A conflict means that another node has taken the disk or the address.
  if (configured_.maintenance() && error != HOLDFAST_CONFLICT) {
    up->event_deadline = Instant::infinite();
    stop_with_lease_ = stop_with_lease_ || configured_.needs_stop_command();
    return set_finding(published_name::failed_check, why);
  }
  // Report at once, so that holdfastd can prepare. Failed follows when the resource has stopped.
  ++progress_;
  report(0, State::OFFLINE_PENDING, error, why);
  Verdict verdict = interrupted(error, why);
  if (!(is_stopping || configured_.offline_after_failure()) || error == HOLDFAST_CONFLICT ||
      grip_ != Grip::free || !around_.lease.valid(now))
    return terminate(std::move(verdict), now);
  life_ = GoingDown{.failure = std::move(verdict), .awaits_call = call_.has_value()};
  if (!call_) return call_offline(now);
  glue_->set_cancelled(true);
  call_->deadline = now + cancel_timeout;
}

// A check that touches a silent disk blocks until the disk answers. holdfastd limits that wait.
void Resource::extend_blocked_check(Instant now) {
  if (!configured_.awaits_storage() || !call_ || !std::holds_alternative<Up>(life_)) return;
  call_->deadline = now + pending_timeout_;
  call_->time_limit.begin(now + deadlock_timeout_);
}

void Resource::refresh(const Order& order, Instant now) {
  if (order.generation() != generation_) return;
  if (auto* starting = std::get_if<ComingUp>(&life_)) {
    for (const auto& provider : order.providers())
      if (provider.name() == name_)
        glue_->set_committed(published_value(provider.list(), published_name::chosen));
    starting->was_refreshed = true;
    configured_ = order;
  }
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr) return;
  if (configured_.maintenance() && !order.maintenance()) up->is_alive_at = now;
  if (plugin_.review() != nullptr) up->review_at = now;
  extend_blocked_check(now);
  configured_ = order;
}

void Resource::review(Instant now) {
  std::get<Up>(life_).review_at = next_check(now, review_interval);
  configured_.clear_expires_boottime_ns();
  call(Step::review, now,
       [function = plugin_.review(), instance = instance_,
        context = std::make_shared<Context>(configured_, around_.identity)] {
         holdfast_answer answer{};
         const int code = function(instance, context->get(), &answer);
         answer.text[sizeof answer.text - 1] = 0;
         return Outcome{.code = code, .text = answer.text};
       });
  // A slow review must not end the monitor because of a short DeadlockTimeout.
  call_->time_limit.begin(now + std::max(deadlock_timeout_, deadlock_timeout_default));
}

void Resource::finished_review(const Outcome& outcome) {
  const std::string problem = outcome.text.empty() ? "The plug-in gave no cause" : outcome.text;
  set_finding(published_name::start_problem, outcome.code == HOLDFAST_OK ? "" : problem);
}

// An empty text withdraws the finding.
void Resource::set_finding(std::string_view name, const std::string& text) {
  glue_->host()->publish(glue_->host(), std::string(name).c_str(), text.empty() ? nullptr : text.c_str());
  report_published();
}

void Resource::report_published() {
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr || glue_->published() == up->published) return;
  up->published = glue_->published();
  report(0, State::ONLINE, 0, up->said);
}

}  // namespace holdfast::monitor
