#include "monitor/runtime/monitor.h"

#include <algorithm>
#include <utility>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"

namespace holdfast::monitor {
namespace {

// The other monitors began to end when this one did, and have the same limit.
constexpr Duration sibling_grace = Duration::milliseconds(500);

// The service sends one OPEN. If the plug-in could not be loaded then, each later ONLINE tries again.
bool opens(const Order& order) {
  return order.action() == Order::OPEN || (order.action() == Order::ONLINE && !order.type().empty());
}

}  // namespace

Monitor::Monitor(MonitorPorts& ports, LoopQueue& inbox, Ledger& ledger, StartQueue starts, const Hello& hello,
                 Instant now, const WatchdogSettings& watchdog)
    : ports_(ports),
      inbox_(inbox),
      hello_(hello),
      identity_{hello.cluster_id(), hello.cluster_name(), hello.node_name(), hello.node_id(),
                hello.gate_token()},
      steered_clock_(!hello.unsteered_clock()),
      silence_(hello.silence_ms() == 0 ? monitor_silence_default
                                       : Duration::milliseconds(hello.silence_ms())),
      around_{inbox,
              lease_,
              ledger,
              identity_,
              [&ports](const std::string& name, bool urgent) { return ports.make_executor(name, urgent); },
              [&ports](const Report& report) {
                FromMonitor message;
                *message.mutable_report() = report;
                ports.send(message);
              },
              [this](uint32_t priority, const std::string& resource, const std::string& text) {
                log(priority, resource, text);
              }},
      starts_(std::move(starts)),
      watchdog_(watchdog),
      last_frame_(now) {
  watchdog_.tick(false, now);
  // One that cannot be loaded says so when it is needed.
  for (const auto& type : hello.expected_types())
    loader().post([this, type] { (void)ports_.find_plugin(type); });
}

Monitor::~Monitor() = default;

void Monitor::receive(ToMonitor message, Instant now) {
  last_frame_ = now;
  if (!message.has_order()) return obey(message, now);
  for (const auto& due : starts_.add(std::move(message), now)) obey(due, now);
}

void Monitor::begin_starts() {
  if (starts_.empty()) return;
  const Instant begun = uptime_now();
  for (Instant now = begun; now < begun + work_slice; now = uptime_now()) {
    const auto orders = starts_.next(now);
    if (orders.empty()) return;
    for (const auto& order : orders) obey(order, now);
  }
}

// What is under way goes on. What has not begun is forgotten: the next life would not know of it.
void Monitor::service_gone(const std::string& why, Instant now) {
  if (!can_outlive_service(now)) return end(exit_socket_closed, why, now);
  orphaned_ = true;
  lease_.keep_only_prolonged();
  starts_.clear();
  for (auto& [name, orders] : loading_) orders.clear();
  for (auto& [name, resource] : resources_) resource->forget_orders();
  log(5, "",
      fmt::format("{} The node is in maintenance, so its resources keep running for at most {} s.", why,
                  (lease_.prolonged_until() - now).ms() / 1000));
}

std::optional<Handover> Monitor::hand_over(Instant now) {
  if (!orphaned_ || !can_outlive_service(now)) return std::nullopt;
  orphaned_ = false;
  last_frame_ = now;
  watchdog_.on_new_service();
  Handover out;
  *out.mutable_hello() = hello_;
  out.set_prolonged_until_ns(static_cast<uint64_t>(lease_.prolonged_until().ns));
  for (const auto& [name, resource] : resources_)
    if (auto report = resource->describe()) *out.add_resources() = std::move(*report);
  return out;
}

// Without a word of a service.
Instant Monitor::alone_until() const {
  return std::max(orphaned_ ? Instant() : last_frame_ + silence_, lease_.prolonged_until());
}

void Monitor::obey(const ToMonitor& message, Instant now) {
  if (message.has_hello()) return end(exit_protocol, "holdfastd repeated the handshake.", now);
  if (message.has_grant()) return grant(message.grant(), now);
  if (message.body_case() == ToMonitor::kWatch) {
    watchdog_.allow_arming();
    return watchdog_.tick(lease_.valid(now), now);
  }
  if (message.body_case() == ToMonitor::kPing) {
    FromMonitor out;
    out.set_pong(message.ping());
    return ports_.send(out);
  }
  if (message.has_order() && steered_clock_ && message.order().expires_boottime_ns() != 0) {
    Order converted = message.order();
    const Instant expires{static_cast<int64_t>(converted.expires_boottime_ns())};
    converted.set_expires_boottime_ns(static_cast<uint64_t>(from_kernel(expires).ns));
    return order(converted, now);
  }
  if (message.has_order()) return order(message.order(), now);
  if (message.shutdown()) end(exit_orderly, "The monitor was shut down.", now);
}

void Monitor::grant(const Grant& grant, Instant now) {
  Instant until{static_cast<int64_t>(grant.lease_until_boottime_ns())};
  if (steered_clock_) until = from_kernel(until);
  lease_.renew(until);
  if (grant.silence_ms() != 0) silence_ = Duration::milliseconds(grant.silence_ms());
  lease_.prolong(Instant{static_cast<int64_t>(grant.prolonged_until_ns())});
  if (grant.confirm()) {
    FromMonitor out;
    out.set_confirmed(grant.counter());
    ports_.send(out);
  }
  obey_reset_request(grant.reset(), now);
  if (!lease_.valid(now) || ending_) return;
  if (std::exchange(lapsed_, false))
    for (auto& [name, resource] : resources_) resource->grip(now);
}

void Monitor::obey_reset_request(const ResetRequest& request, Instant now) {
  watchdog_.tick(lease_.valid(now), now);
  Status stored;
  const auto report = watchdog_.obey(request, &stored);
  if (!report) return;
  if (!stored)
    log(3, "", fmt::format("Cannot change the reset promise of this node: {}", stored.error().text()));
  FromMonitor out;
  *out.mutable_watchdog() = *report;
  ports_.send(out);
}

void Monitor::refuse(const Order& order, uint32_t error, const std::string& why) {
  FromMonitor out;
  auto* report = out.mutable_report();
  report->set_resource(order.resource());
  report->set_order(order.order());
  report->set_state(State::OFFLINE);
  report->set_error(error);
  report->set_message(to_utf8(why, text_bytes_max));
  report->set_generation(order.generation());
  ports_.send(out);
}

void Monitor::order(const Order& order, Instant now) {
  if (ending_) {
    // What is open here tells of its own end. "Offline" for an answer would be believed while it still runs.
    if (!resources_.contains(order.resource()))
      refuse(order, static_cast<uint32_t>(ErrorCode::cancelled),
             "The order was not executed, because the resource monitor is exiting. holdfastd starts a new "
             "monitor unless the node is stopping.");
    return;
  }
  if (auto it = loading_.find(order.resource()); it != loading_.end()) return it->second.push_back(order);
  auto it = resources_.find(order.resource());
  if (it != resources_.end() && it->second->closing()) return it->second->keep_for_successor(order);
  if (order.action() == Order::OPEN || (it == resources_.end() && opens(order))) {
    if (it != resources_.end() && it->second->type() != order.type())
      return refuse(order, static_cast<uint32_t>(ErrorCode::already_exists),
                    fmt::format("The resource is open with type '{}': close it first.", it->second->type()));
    if (it == resources_.end()) {
      const Plugin* plugin = ports_.loaded_plugin(order.type());
      if (plugin == nullptr) {
        loading_[order.resource()] = {order};
        return load(order.resource(), order.type());
      }
      auto fresh = std::make_shared<Resource>(around_, order.resource(), order.type(), *plugin);
      it = resources_.emplace(order.resource(), std::move(fresh)).first;
    }
  }
  if (it == resources_.end()) {
    // What is not open is offline: orders that end it are done.
    bool ends = order.action() == Order::OFFLINE || order.action() == Order::TERMINATE ||
                order.action() == Order::CLOSE;
    return refuse(order, ends ? 0 : static_cast<uint32_t>(ErrorCode::not_found),
                  "The resource is not open in this monitor.");
  }
  it->second->order(order, now);
}

SerialExecutor& Monitor::loader() {
  if (!loader_) loader_ = ports_.make_executor("loader", false);
  return *loader_;
}

void Monitor::load(const std::string& resource, const std::string& type) {
  loader().post([this, resource, type] {
    auto plugin = ports_.find_plugin(type);
    inbox_.post([this, resource, plugin] {
      std::vector<Order> orders = std::move(loading_[resource]);
      loading_.erase(resource);
      for (const auto& o : orders) {
        if (!plugin && opens(o)) {
          refuse(o, static_cast<uint32_t>(plugin.error().code), plugin.error().text());
        } else {
          order(o, uptime_now());
        }
      }
    });
  });
}

void Monitor::check_time(Instant now) {
  if (!result_) watchdog_.tick(lease_.valid(now), now);
  if (!lapsed_ && !lease_.valid(now)) {
    lapsed_ = true;
    for (auto& [name, resource] : resources_) resource->grip(now);
  }
  if (!ending_ && now >= alone_until()) {
    if (orphaned_)
      end(exit_socket_closed, "The maintenance has expired, and holdfastd has not returned.", now);
    else
      end(exit_silence, fmt::format("holdfastd was silent for {} ms.", (now - last_frame_).ms()), now);
  }
  for (const auto& name : around_.agenda.take_due(now)) tick(name, now);
  if (ending_) pump_ending(now);
}

void Monitor::tick(const std::string& name, Instant now) {
  const auto found = resources_.find(name);
  if (found == resources_.end()) return;
  Resource& resource = *found->second;
  resource.tick(now);
  if (!ending_) look_for_deadlock(resource, now);
  if (const Status watched = ports_.watch(resource); !watched) {
    if (watched.error().code == ErrorCode::invalid_argument)
      resource.event_fired(now);
    else
      log(4, name,
          fmt::format("{}. A failure is detected only at the next health check. Report this to the author of "
                      "the plug-in",
                      watched.error().text()));
  }
  if (!resource.closed()) return around_.agenda.plan(name, resource.next_deadline());
  const auto later = resource.take_successors_orders();
  resources_.erase(found);
  for (const auto& next : later) order(next, now);
}

void Monitor::event_fired(const std::string& resource, Instant now) {
  const auto found = resources_.find(resource);
  if (found != resources_.end() && found->second->event_fd() >= 0) found->second->event_fired(now);
}

// A thread that never returns cannot be taken back, only the process can.
void Monitor::look_for_deadlock(Resource& resource, Instant now) {
  const char* call = resource.hanging_call(now);
  if (call == nullptr) return;
  FromMonitor out;
  out.mutable_faulting_plugin()->set_resource(resource.name());
  out.mutable_faulting_plugin()->set_call(call);
  out.mutable_faulting_plugin()->set_hangs(true);
  ports_.send(out);
  end(exit_deadlock,
      fmt::format("The plug-in of '{}' does not return from {} (DeadlockTimeout).", resource.name(), call),
      now);
}

void Monitor::end(Exit status, const std::string& why, Instant now) {
  // A service that disappears during an orderly shutdown makes it urgent.
  if (ending_ && !(ending_->status == exit_orderly && status != exit_orderly)) return;
  ending_ = Ending{status, why, now, now, ""};
  around_.ending = true;
  for (auto& [name, resource] : resources_) resource->grip(now);  // what could not be ended before
  if (status != exit_orderly) log(4, "", fmt::format("{} Terminating all resources.", why));
  pump_ending(now);
}

void Monitor::pump_ending(Instant now) {
  if (result_) return;
  const bool orderly = ending_->status == exit_orderly;
  const EndingLimits& limits = orderly ? ending_orderly : ending_lost;
  std::vector<std::shared_ptr<Resource>> left;
  const bool deadlock = ending_->status == exit_deadlock;
  for (auto& [name, resource] : resources_)
    if (!resource->ended() && !(deadlock && resource->hopeless())) left.push_back(resource);
  std::sort(left.begin(), left.end(),
            [](auto& a, auto& b) { return a->online_number() > b->online_number(); });
  if (left.empty() || now >= ending_->started + limits.end) {
    bool all = left.empty();
    for (auto& [name, resource] : resources_) all = all && !resource->incomplete();
    if (all && !deadlock && !ports_.others_ended()) {
      if (now < ending_->started + limits.end + sibling_grace) return;
      all = false;
    }
    if (orderly && left.empty()) {
      FromMonitor out;
      out.set_all_terminated(true);
      ports_.send(out);
    }
    result_ = all || deadlock ? ending_->status : exit_incomplete;
    // After a deadlock, holdfastd starts another monitor. If that fails, the machine must be reset.
    if (all && !deadlock) watchdog_.disarm_unless_promised();
    return;
  }
  if (now >= ending_->started + limits.ladder) {
    for (auto& resource : left) resource->end(ending_->why, now);
    return;
  }
  if (ending_->stage != left.front()->name()) {
    ending_->stage = left.front()->name();
    ending_->stage_started = now;
    left.front()->end(ending_->why, now);
    return;
  }
  // The one that was begun does not end: go on with the next beside it, one more for each stage that passes.
  int64_t stages = (now - ending_->stage_started).ns / limits.stage.ns;
  for (int64_t i = 0; i <= stages && i < static_cast<int64_t>(left.size()); ++i)
    left[static_cast<size_t>(i)]->end(ending_->why, now);
}

Instant Monitor::next_deadline(Instant now) const {
  Instant at = ending_ ? Instant::infinite() : alone_until();
  at = std::min(at, watchdog_.next_deadline(lease_.valid(now)));
  if (!starts_.empty()) at = std::min(at, now + work_slice);
  // The clock of timers may be slower than the lease's: a timer for it goes off early, and again.
  if (!lapsed_) at = std::min(at, now + steered(lease_.until() - now, Never::later));
  // Stages are few: a look every 20 ms while ending is simpler than a timer for each. Some of the resources'
  // own deadlines are no concern of anybody then, and would be due for ever.
  if (ending_) return std::min(at, now + Duration::milliseconds(20));
  return std::min(at, std::max(now, around_.agenda.first()));
}

void Monitor::log(uint32_t priority, const std::string& resource, const std::string& text) {
  FromMonitor out;
  out.mutable_log()->set_priority(priority);
  out.mutable_log()->set_resource(resource);
  out.mutable_log()->set_text(to_utf8(text, text_bytes_max));
  ports_.send(out);
}

}  // namespace holdfast::monitor
