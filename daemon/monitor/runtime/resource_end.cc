// How a resource ends, is held and is watched: terminate, settle, hold, time limits and failures.
#include <algorithm>
#include <utility>

#include "base/published_names.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "monitor/runtime/culprit.h"
#include "monitor/runtime/resource.h"

namespace holdfast::monitor {
namespace {

// How long a call that ran beside terminate gets to return before it is given up.
constexpr Duration settle_grace = Duration::milliseconds(500);
// After the event descriptor fired: how long another call may delay asking for the reason.
constexpr Duration event_patience = Duration::milliseconds(300);
// Between the two looks at a call that seems to hang.
constexpr Duration second_look = Duration::seconds(1);

}  // namespace

bool Resource::stops_after_failure() const {
  const auto* down = std::get_if<GoingDown>(&life_);
  return down != nullptr && down->failure.has_value();
}

Resource::Verdict Resource::interrupted(uint32_t error, const std::string& why) const {
  const auto* down = std::get_if<GoingDown>(&life_);
  if (down == nullptr) return {.state = State::FAILED, .error = error, .message = why};
  if (!down->failure)
    return {.order = current_.order(), .state = State::OFFLINE, .error = error, .message = why};
  Verdict verdict = *down->failure;
  if (!why.empty()) append_item(verdict.message, verdict.message.ends_with('.') ? " " : ". ", why);
  return verdict;
}

void Resource::terminate(Verdict verdict, Instant now) {
  if (call_) {
    // It was told to stop, and gets time for that.
    if (!call_->given_up && takes_long(call_->step)) {
      const Instant last_sign = call_->deadline - pending_timeout_;
      call_->time_limit.begin(
          std::max(last_sign + deadlock_timeout_, now + std::min(deadlock_timeout_, terminate_max)));
    }
    call_->given_up = true;
  }
  if (ending() != nullptr) {
    ending()->verdicts.push_back(std::move(verdict));
    return;
  }
  Ending ending;
  ending.as = active() ? State::OFFLINE_PENDING : state();
  ending.incomplete = incomplete();
  ending.verdicts.push_back(std::move(verdict));
  life_ = std::move(ending);
  call_terminate(now);
}

void Resource::call_terminate(Instant now) {
  ending()->stage = Ending::Stage::called;
  ending()->deadline = now + terminate_max;
  if (glue_) glue_->set_cancelled(true);
  if (instance_ == nullptr) {  // nothing to call: never opened, or being closed
    ending()->stage = Ending::Stage::returned;
    ending()->deadline = now + settle_grace;
    return settle(now);
  }
  call_urgently("terminate", plugin_.table->terminate, now,
                [this](const Outcome& outcome) { terminated(outcome, uptime_now()); });
}

void Resource::call_urgently(const char* name, int (*function)(void*, holdfast_answer*), Instant now,
                             std::function<void(const Outcome&)> done) {
  if (urgent_calls_++ == 0) {
    urgent_patience_.begin(now + deadlock_timeout_);
    urgent_call_ = name;
  }
  LoopQueue& inbox = around_.inbox;
  urgent_->post([self = shared_from_this(), name, work = entry(function), done = std::move(done), &inbox] {
    CallMark mark(self->name_, name);
    Outcome outcome = work();
    inbox.post([self, outcome, done] {
      self->touch();
      // What waits behind it begins now; more than terminate cannot wait.
      if (--self->urgent_calls_ > 0) {
        self->urgent_patience_.begin(uptime_now() + self->deadlock_timeout_);
        self->urgent_call_ = "terminate";
      }
      done(outcome);
      self->next(uptime_now());
    });
  });
}

bool Resource::Patience::over(Instant now) {
  if (now < until) return false;
  if (std::exchange(looked, true)) return true;
  until = now + second_look;
  return false;
}

const char* Resource::hanging_call(Instant now) {
  if (urgent_calls_ > 0 && urgent_patience_.over(now)) return urgent_call_;
  return call_ && call_->time_limit.over(now) ? name_of(call_->step) : nullptr;
}

void Resource::terminated(const Outcome& outcome, Instant now) {
  Ending& e = *ending();
  e.stage = Ending::Stage::returned;
  e.deadline = now + settle_grace;
  e.incomplete = outcome.code != HOLDFAST_OK;
  e.dirty = outcome.dirty || e.incomplete;
  if (e.verdicts.empty())
    e.verdicts.push_back({.state = State::OFFLINE,
                          .message = "The resource has now stopped, after an earlier attempt failed."});
  for (auto& verdict : e.verdicts) {
    // A repeated attempt often has the same result.
    if (verdict.message.find(outcome.text) == std::string::npos)
      append_item(verdict.message, verdict.message.ends_with('.') ? " " : ". ", outcome.text);
    if (outcome.code != HOLDFAST_OK) {
      verdict.state = State::FAILED;
      if (verdict.error == 0) verdict.error = static_cast<uint32_t>(outcome.code);
      verdict.silent = false;
    }
  }
  settle(now);
}

// MON2.
void Resource::settle(Instant now) {
  if (ending() == nullptr || ending()->stage != Ending::Stage::returned) return;
  if (call_ && now < ending()->deadline) return;
  if (std::exchange(ending()->again, false)) return call_terminate(now);
  const Ending ended = std::move(*ending());
  life_ = Down{ended.verdicts.back().state, ended.incomplete};
  grip_ = Grip::free;
  if (glue_) {
    glue_->clear_published();
    if (!call_) glue_->set_cancelled(false);
  }
  for (const auto& verdict : ended.verdicts) {
    if (verdict.silent) continue;
    std::string message = verdict.message;
    if (call_) message += " A call of its plug-in has not returned yet.";
    report(verdict.order, verdict.state, verdict.error, message, ended.dirty || call_.has_value());
  }
  grip(now);
  next(now);
}

void Resource::tick(Instant now) {
  std::erase_if(waiting_, [&](const Order& o) {
    return o.expires_boottime_ns() != 0 && now.ns > static_cast<int64_t>(o.expires_boottime_ns()) &&
           !due(o, now);
  });
  if (Ending* e = ending(); e != nullptr && e->stage == Ending::Stage::called && now >= e->deadline) {
    e->stage = Ending::Stage::late;
    e->incomplete = true;
    for (const auto& verdict : std::exchange(e->verdicts, {}))
      if (!verdict.silent)
        report(verdict.order, State::FAILED, code_of(ErrorCode::timeout),
               fmt::format("The forced stop has not finished within 10 s. {}", verdict.message), true);
  }
  settle(now);
  extend_blocked_check(now);
  if (call_ && !call_->given_up && now >= call_->deadline) give_up_call(now);
  check(now);
}

// The call under way has made no progress for PendingTimeout.
void Resource::give_up_call(Instant now) {
  const std::string limit = fmt::format(" for {} ms", pending_timeout_.ms());
  const uint32_t error = code_of(ErrorCode::timeout);
  if (const auto* down = std::get_if<GoingDown>(&life_); down != nullptr && down->awaits_call)
    return terminate(interrupted(error, "The orderly stop was skipped, because a call of the plug-in hangs."),
                     now);
  switch (call_->step) {
    case Step::online:
      return terminate(
          {.order = current_.order(),
           .state = State::FAILED,
           .error = error,
           .message = fmt::format("The start made no progress{} (PendingTimeout) and was cancelled.", limit)},
          now);
    case Step::offline:
      return terminate(
          interrupted(
              error,
              fmt::format(
                  "The stop made no progress{} (PendingTimeout), so the resource was stopped by force.",
                  limit)),
          now);
    case Step::looks_alive:
    case Step::is_alive:
    case Step::event: {
      const std::string why = fmt::format("The health check has not answered{}.", limit);
      call_->deadline = now + pending_timeout_;
      if (!tolerates(call_->step, why)) failed(why, now, error);
      return;
    }
    case Step::review:
      call_->deadline = Instant::infinite();
      return finished_review(
          {.code = HOLDFAST_TIMEOUT, .text = fmt::format("The check has not answered{}", limit)});
    default:
      call_->given_up = true;
      report(current_.order(), call_->step == Step::open ? State::FAILED : state(), error,
             fmt::format("The plug-in has not answered{}.", limit));
  }
}

Instant Resource::next_deadline() const {
  Instant at = Instant::infinite();
  auto consider = [&](Instant t) { at = std::min(at, t); };
  for (const auto& o : waiting_)
    if (o.expires_boottime_ns() != 0) consider({static_cast<int64_t>(o.expires_boottime_ns()) + 1});
  if (ending() != nullptr && ending()->stage != Ending::Stage::late) consider(ending()->deadline);
  if (call_ && !call_->given_up) consider(call_->deadline);
  if (call_) consider(call_->time_limit.until);
  if (urgent_calls_ > 0) consider(urgent_patience_.until);
  if (const auto* up = std::get_if<Up>(&life_)) {
    if (up->event == Up::Event::fired) consider(up->event_deadline);
    if (!call_ && grip_ == Grip::free) {
      consider(up->is_alive_at);
      consider(up->review_at);
      if (up->event_fd < 0) consider(up->looks_alive_at);
    }
  }
  return at;
}

int Resource::event_fd() const {
  const auto* up = std::get_if<Up>(&life_);
  return up != nullptr && up->event == Up::Event::awaited && !up->published.contains(published_name::update)
             ? up->event_fd
             : -1;
}

void Resource::event_fired(Instant now) {
  touch();
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr) return;
  up->event = Up::Event::fired;
  up->event_deadline = now + event_patience;
  ask_for_reason(now);
}

void Resource::ask_for_reason(Instant now) {
  auto* up = std::get_if<Up>(&life_);
  if (up == nullptr || up->event != Up::Event::fired || call_) return;
  up->event = Up::Event::told;
  call(Step::event, now, entry(plugin_.table->is_alive));
}

// MON4. What is being stopped can do harm until it has ended, and so can what did not end.
bool Resource::must_be_held(Instant now) const {
  if (!plugin_.unguarded()) return false;
  const bool lapsed = !around_.lease.valid(now);
  if (std::holds_alternative<Down>(life_)) return incomplete() && (lapsed || around_.ending);
  if (!lapsed) return false;
  return std::holds_alternative<ComingUp>(life_) || std::holds_alternative<Up>(life_) ||
         std::holds_alternative<GoingDown>(life_);
}

// Brings the plug-in to what the lease asks for, one call at a time.
void Resource::grip(Instant now) {
  if (ending() != nullptr || instance_ == nullptr) return;
  if (stop_with_lease_ && active() && !around_.lease.valid(now)) {
    touch();
    return terminate(
        interrupted(0, "Stopped because the lease expired and no reservation fences this resource."), now);
  }
  // An unguarded resource is suspended first, because only that has a short time bound.
  if (stops_after_failure() && !around_.lease.valid(now) && (grip_ == Grip::held || !plugin_.unguarded())) {
    touch();
    return terminate(interrupted(0, "The orderly stop was cancelled, because the lease expired."), now);
  }
  const bool holds = grip_ == Grip::free && must_be_held(now);
  if (!holds && (grip_ != Grip::held || must_be_held(now) || !around_.lease.valid(now))) return;
  touch();
  grip_ = holds ? Grip::holding : Grip::releasing;
  call_urgently(holds ? "hold" : "release", holds ? plugin_.table->hold : plugin_.table->release, now,
                [this, holds](const Outcome& outcome) { gripped(holds, outcome, uptime_now()); });
}

void Resource::gripped(bool holds, const Outcome& outcome, Instant now) {
  if (ending() != nullptr || closed()) return;
  grip_ = holds ? Grip::held : Grip::free;
  if (outcome.code != HOLDFAST_OK) {
    grip_ = Grip::free;
    if (!active()) return;  // it ended meanwhile
    const std::string text =
        fmt::format("Cannot {} the resource: {}", holds ? "suspend" : "resume", outcome.text);
    const auto error = static_cast<uint32_t>(outcome.code);
    if (!std::holds_alternative<GoingDown>(life_)) report(0, State::OFFLINE_PENDING, error, text);
    return terminate(interrupted(error, text), now);
  }
  if (active())
    report(0, state(), 0,
           holds ? fmt::format("Suspended the resource, because the lease expired. {}", outcome.text)
                 : fmt::format("Resumed the resource, because the lease was renewed. {}", outcome.text));
  // Checks missed meanwhile are due one interval from now.
  if (auto* up = std::get_if<Up>(&life_)) {
    up->is_alive_at = next_is_alive(now);
    up->looks_alive_at = next_check(now, looks_alive_every_);
  }
  grip(now);
}

}  // namespace holdfast::monitor
