#include "monitor/runtime/resource.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "base/time/resource_times.h"
#include "monitor/runtime/context.h"
#include "monitor/runtime/culprit.h"

namespace holdfast::monitor {
namespace {

// Who only opens a resource may leave them out.
Duration or_default(uint32_t ms, Duration otherwise) {
  return ms == 0 ? otherwise : Duration::milliseconds(ms);
}

uint64_t next_online_number() {
  static uint64_t number = 0;  // main loop only
  return ++number;
}

}  // namespace

Resource::Resource(Dependencies& around, std::string name, std::string type, const Plugin& plugin)
    : around_(around), name_(std::move(name)), type_(std::move(type)), plugin_(plugin) {}

Resource::~Resource() = default;

State Resource::state() const {
  if (const auto* down = std::get_if<Down>(&life_)) return down->as;
  if (std::holds_alternative<ComingUp>(life_)) return State::ONLINE_PENDING;
  if (std::holds_alternative<Up>(life_)) return State::ONLINE;
  if (std::holds_alternative<GoingDown>(life_)) return State::OFFLINE_PENDING;
  return ending() != nullptr ? ending()->as : State::OFFLINE;
}

bool Resource::active() const {
  return state() != State::OFFLINE && state() != State::FAILED;
}

bool Resource::closing() const {
  return closed() || (call_ && call_->step == Step::close) ||
         (!waiting_.empty() && waiting_.back().action() == Order::CLOSE);
}

bool Resource::incomplete() const {
  if (ending() != nullptr) return ending()->incomplete;
  const auto* down = std::get_if<Down>(&life_);
  return down != nullptr && down->incomplete;
}

std::optional<Report> Resource::describe() const {
  if (closed() || (call_ && call_->step == Step::close)) return std::nullopt;
  // An online may follow on an open by itself.
  const bool unclear = ending() != nullptr || incomplete() || (call_ && !active());
  // The next holdfastd counts a failure whose stop is still in progress.
  const Verdict* cause = stops_after_failure() ? &*std::get<GoingDown>(life_).failure : nullptr;
  if (ending() != nullptr && !ending()->verdicts.empty()) cause = &ending()->verdicts.front();
  if (cause != nullptr && cause->state == State::FAILED)
    return make_report(current_.order(), state(), cause->error, cause->message, unclear);
  const auto* up = std::get_if<Up>(&life_);
  return make_report(current_.order(), state(), 0, up != nullptr ? up->said : failure_, unclear);
}

void Resource::report(uint64_t order, State state, uint32_t error, const std::string& message, bool dirty) {
  if (state == State::FAILED) failure_ = message;
  around_.report(make_report(order, state, error, message, dirty));
}

Report Resource::make_report(uint64_t order, State state, uint32_t error, const std::string& message,
                             bool dirty) const {
  Report r;
  r.set_resource(name_);
  r.set_order(order);
  r.set_state(state);
  r.set_progress(progress_);
  r.set_error(error);
  r.set_message(to_utf8(message, text_bytes_max));
  r.set_held(grip_ == Grip::held || grip_ == Grip::releasing);
  r.set_generation(generation_);
  r.set_dirty(dirty);
  if (glue_)
    for (const auto& [name, value] : glue_->published()) {
      auto* p = r.add_published();
      p->set_name(to_utf8(name, text_bytes_max));
      p->set_value(to_utf8(value, text_bytes_max));
    }
  return r;
}

Resource::Work Resource::entry(int (*function)(void*, holdfast_answer*)) const {
  return [function, instance = instance_] {
    holdfast_answer answer{};
    Outcome outcome;
    outcome.code = function(instance, &answer);
    answer.text[sizeof answer.text - 1] = 0;
    outcome.text = answer.text;
    outcome.dirty = answer.dirty != 0;
    return outcome;
  };
}

// MON3, MON4. False = refused, and reported so.
bool Resource::due(const Order& order, Instant now) {
  if (order.expires_boottime_ns() != 0 && now.ns > static_cast<int64_t>(order.expires_boottime_ns())) {
    int64_t late_ms = (now.ns - static_cast<int64_t>(order.expires_boottime_ns())) / 1'000'000;
    report(order.order(), state(), code_of(ErrorCode::cancelled),
           fmt::format("The order was not executed, because it had expired {} ms earlier.", late_ms));
    return false;
  }
  if (order.generation() != 0 && order.generation() < generation_) {
    report(order.order(), state(), code_of(ErrorCode::conflict),
           fmt::format("The order was not executed, because it belongs to an earlier ownership of the group "
                       "({}, now {}).",
                       order.generation(), generation_));
    return false;
  }
  if (order.action() == Order::ONLINE && (plugin_.unguarded() || order.stop_with_lease()) &&
      !around_.lease.valid(now)) {
    report(order.order(), state(), code_of(ErrorCode::not_member),
           fmt::format("Cannot start '{}': this node has lost contact with the cluster (lease expired).",
                       name()));
    return false;
  }
  return true;
}

void Resource::order(const Order& order, Instant now) {
  touch();
  if (order.action() == Order::REFRESH) return refresh(order, now);
  if (order.action() == Order::TERMINATE) {
    if (!due(order, now)) return;
    generation_ = std::max<uint64_t>(generation_, order.generation());
    cancel_waiting("a forced stop replaced it");
    terminate(
        {.order = order.order(), .state = State::OFFLINE, .message = "The resource was stopped by force."},
        now);
    return;
  }
  waiting_.push_back(order);
  next(now);
}

void Resource::cancel_waiting(const std::string& why) {
  std::list<Order> kept;
  for (const auto& o : waiting_) {
    if (o.action() == Order::CLOSE) {
      kept.push_back(o);
    } else {
      report(o.order(), state(), code_of(ErrorCode::cancelled),
             fmt::format("The order was not executed: {}.", why));
    }
  }
  waiting_ = std::move(kept);
}

void Resource::end(const std::string& why, Instant now) {
  touch();
  cancel_waiting("the resource monitor is exiting");
  waiting_.clear();
  const bool told =
      ending() != nullptr && !ending()->verdicts.empty() && ending()->verdicts.back().message == why;
  if (!active() || told) return;
  terminate({.order = 0, .state = State::OFFLINE, .message = why}, now);
}

void Resource::next(Instant now) {
  ask_for_reason(now);
  while (!call_ && ending() == nullptr && !waiting_.empty() && !closed()) {
    // OPEN and CLOSE free the instance, which a hold or release may still be using.
    const Order::Action action = waiting_.front().action();
    if (urgent_calls_ > 0 && (action == Order::OPEN || action == Order::CLOSE)) return;
    Order order = std::move(waiting_.front());
    waiting_.pop_front();
    if (due(order, now)) start(order, now);
  }
}

void Resource::start(const Order& order, Instant now) {
  const Order::Action action = order.action();
  if ((action == Order::OPEN || action == Order::CLOSE) && active()) {
    waiting_.push_front(order);
    terminate({.state = State::OFFLINE, .silent = true}, now);
    return;
  }
  // What could not be opened before may be all right now.
  const bool opens = action == Order::OPEN || (action == Order::ONLINE && instance_ == nullptr);
  if (!opens && action != Order::CLOSE && instance_ == nullptr)
    return report(order.order(), state(), code_of(ErrorCode::not_found),
                  "The resource is not open in this monitor.");
  current_ = order;
  generation_ = std::max<uint64_t>(generation_, order.generation());
  if (action == Order::OPEN || action == Order::ONLINE) {
    pending_timeout_ = or_default(order.pending_timeout_ms(), pending_timeout_default);
    looks_alive_every_ = or_default(order.looks_alive_ms(), looks_alive_default);
    is_alive_every_ = or_default(order.is_alive_ms(), is_alive_default);
    deadlock_timeout_ = or_default(order.deadlock_timeout_ms(), deadlock_timeout_default);
  }
  switch (opens ? Order::OPEN : action) {
    case Order::OPEN:
      return open(order, now);
    case Order::ONLINE:
      return online(order, now);
    case Order::OFFLINE:
      return offline(order, now);
    case Order::CONTROL:
      return control(order, now);
    case Order::CLOSE:
      return close(order, now);
    default:
      return report(order.order(), state(), code_of(ErrorCode::invalid_argument),
                    "The resource monitor does not support this order.");
  }
}

void Resource::make_lanes() {
  worker_ = around_.make_executor("w:" + name_, false);
  urgent_ = around_.make_executor("u:" + name_, true);
  std::weak_ptr<Resource> weak = weak_from_this();
  LoopQueue& inbox = around_.inbox;
  auto on_main = [weak, &inbox](auto what) {
    inbox.post([weak, what] {
      const auto self = weak.lock();
      if (!self) return;
      self->touch();
      what(*self);
    });
  };
  glue_ = std::make_shared<HostGlue>(
      name_, around_.ledger, around_.lease,
      GlueSinks{
          [on_main](std::string text) {
            on_main([text](Resource& r) {
              if (!r.call_ || r.call_->given_up || !takes_long(r.call_->step)) return;
              r.call_->deadline = uptime_now() + r.pending_timeout_;
              ++r.progress_;
              r.report(r.stops_after_failure() ? 0 : r.current_.order(), r.state(), 0, text);
            });
          },
          [on_main](std::string text) { on_main([text](Resource& r) { r.failed(text, uptime_now()); }); },
          [on_main](int priority, std::string text) {
            on_main([priority, text](Resource& r) {
              r.around_.log(static_cast<uint32_t>(priority), r.name_, text);
            });
          },
          [on_main] {
            on_main([](Resource& r) {
              if (auto* up = std::get_if<Up>(&r.life_)) up->is_alive_at = uptime_now();
              if (auto* starting = std::get_if<ComingUp>(&r.life_)) starting->wants_check = true;
            });
          }});
}

void Resource::open(const Order& order, Instant now) {
  if (!worker_) make_lanes();
  void* old = std::exchange(instance_, nullptr);
  auto context = std::make_shared<Context>(order, around_.identity);
  call(Step::open, now, [table = plugin_.table, old, context, glue = glue_] {
    if (old != nullptr) table->close(old);
    holdfast_answer answer{};
    Outcome outcome;
    outcome.code = table->open(glue->host(), context->get(), &outcome.instance, &answer);
    answer.text[sizeof answer.text - 1] = 0;
    outcome.text = answer.text;
    return outcome;
  });
}

void Resource::online(const Order& order, Instant now) {
  // online_generation differs only when the core skipped the offline in between: refuse rather than guess.
  if (std::holds_alternative<Up>(life_))
    return report(order.order(), State::ONLINE, 0, "The resource is already online.");
  life_ = ComingUp{};
  configured_ = order;
  stop_with_lease_ = order.stop_with_lease();
  online_number_ = next_online_number();
  auto context = std::make_shared<Context>(order, around_.identity);
  call(Step::online, now, [table = plugin_.table, instance = instance_, context, glue = glue_] {
    holdfast_answer answer{};
    Outcome outcome;
    outcome.code = table->online(instance, context->get(), &outcome.event_fd, &answer);
    answer.text[sizeof answer.text - 1] = 0;
    outcome.text = answer.text;
    if (outcome.code == HOLDFAST_PENDING) outcome.code = glue->wait_completion(&outcome.text);
    return outcome;
  });
  report(order.order(), State::ONLINE_PENDING, 0, "");
}

void Resource::offline(const Order& order, Instant now) {
  // Whoever believed that it is offline would start it elsewhere beside what is left.
  if (!active() && incomplete())
    return terminate({.order = order.order(),
                      .state = State::OFFLINE,
                      .message = "The resource has now stopped, after an earlier attempt failed."},
                     now);
  if (!active()) {
    life_ = Down{};
    return report(order.order(), State::OFFLINE, 0, "The resource is already offline.");
  }
  // What is held cannot end in an orderly way: it is frozen.
  if (grip_ != Grip::free)
    return terminate(
        {.order = order.order(),
         .state = State::OFFLINE,
         .message = "The resource was stopped by force, because it was suspended after the lease expired."},
        now);
  life_ = GoingDown{};
  call_offline(now);
  report(order.order(), State::OFFLINE_PENDING, 0, "");
}

void Resource::call_offline(Instant now) {
  call(Step::offline, now, [work = entry(plugin_.table->offline), glue = glue_] {
    Outcome outcome = work();
    if (outcome.code == HOLDFAST_PENDING) outcome.code = glue->wait_completion(&outcome.text);
    return outcome;
  });
}

void Resource::control(const Order& order, Instant now) {
  if (plugin_.table->control == nullptr)
    return report(order.order(), state(), code_of(ErrorCode::unsupported),
                  fmt::format("Resources of type '{}' have no control verbs.", type_));
  call(Step::control, now, [table = plugin_.table, instance = instance_, verb = order.control()] {
    holdfast_answer answer{};
    Outcome outcome;
    outcome.code = table->control(instance, verb.c_str(), &answer);
    answer.text[sizeof answer.text - 1] = 0;
    outcome.text = answer.text;
    return outcome;
  });
}

void Resource::close(const Order& order, Instant now) {
  if (instance_ == nullptr) {
    life_ = Closed{};
    return report(order.order(), State::OFFLINE, 0, "The resource is closed.");
  }
  call(Step::close, now, [table = plugin_.table, instance = std::exchange(instance_, nullptr)] {
    table->close(instance);
    return Outcome{};
  });
}

const char* Resource::name_of(Step step) {
  switch (step) {
    case Step::open:
      return "open";
    case Step::online:
      return "online";
    case Step::offline:
      return "offline";
    case Step::looks_alive:
      return "looks_alive";
    case Step::is_alive:
    case Step::event:
      return "is_alive";
    case Step::review:
      return "review";
    case Step::control:
      return "control";
    case Step::close:
      break;
  }
  return "close";
}

void Resource::call(Step step, Instant now, Work work) {
  HOLDFAST_ASSERT(!call_);  // MON1
  const uint64_t number = ++calls_;
  call_ = Call{step, number, now + pending_timeout_, {}};
  // Online and offline may take long as long as they report progress: PendingTimeout ends them first.
  call_->time_limit.begin(takes_long(step) ? Instant::infinite() : now + deadlock_timeout_);
  LoopQueue& inbox = around_.inbox;
  worker_->post([self = shared_from_this(), number, step, glue = glue_, work = std::move(work), &inbox] {
    CallMark mark(self->name_, name_of(step));
    // A terminate may have overtaken the call before this thread got to it. (Close must run all the same: the
    // instance has been handed to it.)
    bool overtaken = step != Step::close && step != Step::open && glue->host()->cancelled(glue->host()) != 0;
    Outcome outcome =
        overtaken ? Outcome{.code = HOLDFAST_CANCELLED, .text = "The call was cancelled by a forced stop"}
                  : work();
    inbox.post([self, number, outcome] { self->finished(number, outcome); });
  });
}

void Resource::finished(uint64_t number, Outcome outcome) {
  touch();
  if (!call_ || number != call_->number) return;
  const Instant now = uptime_now();
  const Call call = *std::exchange(call_, std::nullopt);
  if (call.step == Step::open && outcome.code == HOLDFAST_OK) instance_ = outcome.instance;
  if (call.given_up) return finished_late(call.step, now);
  const uint64_t order = current_.order();
  const auto code = static_cast<uint32_t>(outcome.code);
  switch (call.step) {
    case Step::open:
      life_ = Down{outcome.code == HOLDFAST_OK ? State::OFFLINE : State::FAILED, incomplete()};
      if (current_.action() == Order::ONLINE && outcome.code == HOLDFAST_OK)
        waiting_.push_front(current_);
      else
        report(order, state(), code, outcome.text);
      break;
    case Step::online:
      finished_online(std::move(outcome), now);
      break;
    case Step::offline:
      finished_offline(outcome, now);
      break;
    case Step::looks_alive:
    case Step::is_alive:
    case Step::event:
      finished_check(call.step, outcome, now);
      break;
    case Step::review:
      finished_review(outcome);
      break;
    case Step::control:
      report(order, state(), code, outcome.text);
      break;
    case Step::close:
      life_ = Closed{};
      report(order, State::OFFLINE, 0, "The resource is closed.");
      break;
  }
  if (auto* down = std::get_if<GoingDown>(&life_);
      down != nullptr && !call_ && std::exchange(down->awaits_call, false)) {
    glue_->set_cancelled(false);
    call_offline(now);
  }
  next(now);
}

// Of an operation that was terminated.
void Resource::finished_late(Step step, Instant now) {
  // MON2: what came up beside terminate, wholly or in part, is ended again.
  if (step == Step::online || step == Step::review) {
    if (ending() != nullptr)
      ending()->again = true;
    else
      terminate({.state = state(), .silent = true}, now);
  }
  if (ending() == nullptr && glue_) glue_->set_cancelled(false);
  settle(now);
  if (step == Step::close) life_ = Closed{};
  next(now);
}

void Resource::finished_online(Outcome outcome, Instant now) {
  if (outcome.code != HOLDFAST_OK) {
    // Half of it may be up.
    terminate({.order = current_.order(),
               .state = State::FAILED,
               .error = static_cast<uint32_t>(outcome.code),
               .message = outcome.text},
              now);
    return;
  }
  Up up;
  up.event_fd = outcome.event_fd;
  up.looks_alive_at = next_check(now, looks_alive_every_);
  const auto* starting = std::get_if<ComingUp>(&life_);
  up.is_alive_at = starting != nullptr && starting->wants_check ? now : next_is_alive(now);
  const bool was_refreshed = starting != nullptr && starting->was_refreshed;
  up.review_at = was_refreshed ? now : next_check(now, review_interval);
  if (plugin_.review() == nullptr) up.review_at = Instant::infinite();
  up.said = outcome.text;
  up.published = glue_->published();
  life_ = std::move(up);
  report(current_.order(), State::ONLINE, 0, outcome.text);
}

void Resource::finished_offline(const Outcome& outcome, Instant now) {
  if (outcome.code != HOLDFAST_OK)
    return terminate(
        interrupted(
            static_cast<uint32_t>(outcome.code),
            fmt::format("The orderly stop failed, so the resource was stopped by force: {}", outcome.text)),
        now);
  if (stops_after_failure()) return terminate(interrupted(0, outcome.text), now);
  life_ = Down{};
  glue_->clear_published();
  report(current_.order(), State::OFFLINE, 0, outcome.text, outcome.dirty);
}

}  // namespace holdfast::monitor
