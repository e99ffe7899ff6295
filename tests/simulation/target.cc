#include "simulation/target.h"

#include <algorithm>
#include <utility>

#include "iscsi/scsi/sense.h"

namespace holdfast::sim {

Target::Target(Scheduler& time, uint64_t seed, uint64_t bytes, TargetKind kind, std::string name)
    : lun(bytes, kind, std::move(name)), time_(time), random_(seed) {}

Duration Target::way() {
  if (faults.slow_permille > 0 && random_.below(1000) < static_cast<uint64_t>(faults.slow_permille))
    return Duration{static_cast<int64_t>(random_.below(static_cast<uint64_t>(faults.slow_max.ns)))};
  return faults.latency_min + Duration{static_cast<int64_t>(random_.below(
                                  static_cast<uint64_t>((faults.latency_max - faults.latency_min).ns) + 1))};
}

Duration Target::landing() {
  if (faults.late_permille > 0 && random_.below(1000) < static_cast<uint64_t>(faults.late_permille))
    return Duration{static_cast<int64_t>(random_.below(static_cast<uint64_t>(faults.late_max.ns)))};
  if (faults.slow_permille > 0 && random_.below(1000) < static_cast<uint64_t>(faults.slow_permille))
    return Duration{static_cast<int64_t>(random_.below(static_cast<uint64_t>(faults.slow_max.ns)))};
  return faults.landing_min + Duration{static_cast<int64_t>(random_.below(
                                  static_cast<uint64_t>((faults.landing_max - faults.landing_min).ns) + 1))};
}

bool Target::land(uint64_t write) {
  if (std::exchange(faults.lose_next, false)) return lun.lose(write);
  if (std::exchange(faults.misdirect_next, false)) {
    constexpr uint64_t block = 4096;
    lun.misdirect(write, random_.below(random_.chance(50) ? 32 : lun.bytes() / block - 32) * block);
  }
  return lun.land(write);
}

Answer Target::odd_answer(Nexus nexus) {
  if (faults.odd_permille == 0 || random_.below(1000) >= static_cast<uint64_t>(faults.odd_permille))
    return {};
  static constexpr uint8_t statuses[] = {scsi::status_busy, scsi::status_task_set_full,
                                         scsi::status_task_aborted};
  // Becoming ready, port in transition; mode parameters, capacity, inquiry data changed; power on, though
  // nothing was lost.
  static constexpr uint16_t not_ready[] = {0x0401, 0x040a}, news[] = {0x2a01, 0x2a09, 0x3f03, 0x2900};
  const uint64_t dice = random_.below(9);
  if (dice < 3) return {statuses[dice], 0, 0, {}, 0};
  if (dice < 5) return {scsi::status_check_condition, 2, not_ready[dice - 3], {}, 0};
  lun.tell(nexus, news[dice - 5]);
  return {};
}

std::shared_ptr<Target::Port> Target::port(int node, uint32_t qualifier) {
  auto& port = ports_[{node, qualifier}];
  if (!port) port = std::make_shared<Port>(Port{lun.kind().is_nvme() ? static_cast<Nexus>(node) : 0});
  return port;
}

void Target::enter(Port& port) {
  if (port.nexus == 0 || !lun.kind().same_nexus) port.nexus = next_nexus_++;
}

void Target::rot() {
  static constexpr uint64_t starts[] = {0, 64 * 1024, 64 * 1024 + 20 * 1024 * 1024};  // head, checkpoint, log
  const uint64_t at = starts[random_.below(3)] + random_.below(12 * 1024);
  std::string byte = lun.peek(at, 1);
  byte[0] = static_cast<char>(byte[0] ^ (1 << random_.below(8)));
  lun.poke(at, byte);
}

void Target::thaw() {
  frozen_ = false;
  for (auto& command : std::exchange(waiting_, {})) command();
}

void Target::restart(Memory memory, bool writes_survive) {
  ++boots_;
  awaits_write_until_ = {};
  frozen_ = false;
  waiting_.clear();
  // What was on its way to the medium may be there in part.
  for (uint64_t id : lun.flying())
    if (!writes_survive && random_.chance(30)) lun.land(id, static_cast<double>(random_.below(9)) / 8);
  const LogicalUnit::Image now = lun.image();
  const LogicalUnit::Image* image = memory == Memory::kept    ? &now
                                    : memory == Memory::stale ? &stale_
                                                              : nullptr;
  lun.restart(image, writes_survive);
}

// Everybody who waits is told that the session is gone.
void Session::close() {
  if (!life_) return;
  auto life = std::exchange(life_, nullptr);
  auto waiting = std::exchange(life->waiting, {});
  life.reset();
  for (auto& [number, call] : waiting)
    target_.time().after(Duration{0}, [done = std::move(call.done)] { done({}); });
}

void Session::abandon() {
  if (life_) life_->waiting.clear();
  life_.reset();
}

void Session::login(Duration limit, Done done) {
  close();
  life_ = std::make_shared<Life>();
  life_->session = this;
  life_->boot = target_.boots();
  ++port_->begun;
  port_->last = {};
  target_.enter(*port_);
  transmit(
      [&target = target_, port = port_, nexus = port_->nexus](const Ticket& ticket) {
        target.logins_wait = target.awaits_write() && (target.logins_wait || port->has_pending_reset);
        wait_at_target(
            target, [&target] { return target.logins_wait && target.awaits_write(); },
            [&target, nexus, ticket] {
              auto life = ticket.life.lock();
              if (!life) return;  // nobody is there to log in any more
              life->boot = target.boots();
              target.lun.login(nexus);
              answer(ticket, {});
            });
      },
      limit, std::move(done));
}

void Session::send(Request request, Duration limit, Done done) {
  if (!life_) return done({});
  transmit(
      [&target = target_, nexus = port_->nexus, boot = life_->boot,
       request = std::move(request)](const Ticket& ticket) {
        if (boot != target.boots()) return lose(ticket);
        if (Answer odd = target.odd_answer(nexus); odd.status != scsi::status_good)
          return answer(ticket, std::move(odd));
        execute(target, nexus, request, ticket);
      },
      limit, std::move(done));
}

// A restart of the target ends the wait without `then`.
void Session::wait_at_target(Target& target, std::function<bool()> waits, std::function<void()> then) {
  if (!waits()) return then();
  target.time().after(Duration::milliseconds(10), [&target, boot = target.boots(), waits, then] {
    target.arrive([&target, boot, waits, then] {
      if (boot == target.boots()) wait_at_target(target, waits, then);
    });
  });
}

void Session::execute(Target& target, Nexus nexus, const Request& request, const Ticket& ticket) {
  if (target.lun.defers(request))
    return wait_at_target(
        target, [&target, request] { return target.lun.defers(request); },
        [&target, nexus, request, ticket] { execute(target, nexus, request, ticket); });
  Answer done = target.lun.execute(nexus, request);
  if (!done.awaited.empty()) {
    const Duration limit = target.lun.kind().abort_limit;
    const Instant until = limit.ns == 0 ? Instant::infinite() : target.time().now() + limit;
    return wait_at_target(
        target,
        [&target, until, writes = done.awaited] {
          return target.lun.is_any_in_flight(writes) && target.time().now() < until;
        },
        [&target, ticket, writes = done.awaited] {
          target.lun.stop_awaiting(writes);
          answer(ticket, target.lun.is_any_in_flight(writes) ? Answer{nvme_interrupted} : Answer{});
        });
  }
  if (done.write == 0) return answer(ticket, std::move(done));
  target.time().after(target.landing(), [&target, boot = target.boots(), id = done.write, ticket] {
    target.arrive([&target, boot, id, ticket] {
      // Aborted, or gone with a restart: nobody is told.
      const bool landed = target.land(id);
      if (landed && boot == target.boots()) answer(ticket, {});
    });
  });
}

void Session::reset(Duration limit, Done done) {
  if (!life_) return done({});
  transmit(
      [&target = target_, port = port_, nexus = port_->nexus, boot = life_->boot](const Ticket& ticket) {
        if (boot != target.boots()) return lose(ticket);
        port->has_pending_reset = true;
        wait_at_target(
            target, [&target] { return target.awaits_write(); },
            [&target, port, nexus, ticket] {
              port->has_pending_reset = target.logins_wait = false;
              Answer done = target.lun.reset(nexus);
              if (std::exchange(target.faults.lose_reset, false)) return lose(ticket);
              answer(ticket, std::move(done));
            });
      },
      limit * 2, std::move(done));
  target_.time().after(limit, [weak = std::weak_ptr(life_), call = calls_] {
    auto life = weak.lock();
    auto unanswered = life ? life->waiting.extract(call) : decltype(life->waiting)::node_type();
    life.reset();
    if (unanswered) unanswered.mapped().done({});
  });
}

void Session::transmit(std::function<void(const Ticket&)> at_target, Duration limit, Done done) {
  Target& target = target_;
  const Ticket ticket{life_, ++calls_};
  life_->waiting[ticket.call] = {std::move(done), target.time().now() + limit};
  port_->last = std::max(target.time().now() + target.way(), port_->last);
  target.time().after(port_->last - target.time().now(),
                      [&target, node = node_, path = path_, ticket, port = port_, login = port_->begun,
                       at_target = std::move(at_target)]() mutable {
                        if (!target.reaches(node, path) || login < port->arrived) return;
                        port->arrived = login;
                        target.arrive([&target, ticket, at_target = std::move(at_target)] {
                          // Sent and given up: as often as not the target has it in its queue already.
                          if (ticket.life.expired() && target.random().chance(50)) return;
                          at_target(ticket);
                        });
                      });
  watch(target.time().now() + limit);
}

// One timer for all calls: nearly each is answered long before its limit.
void Session::watch(Instant until) {
  if (life_->look_at <= until) return;
  life_->look_at = until;
  target_.time().at(until, [weak = std::weak_ptr(life_), until] {
    const auto life = weak.lock();
    if (!life || life->look_at != until) return;
    life->look_at = Instant::infinite();
    Instant next = Instant::infinite();
    for (const auto& [number, call] : life->waiting) next = std::min(next, call.until);
    if (next <= until) return life->session->close();
    life->session->watch(next);
  });
}

// The target does not know the session: the connection is reset.
void Session::lose(const Ticket& ticket) {
  auto life = ticket.life.lock();
  if (!life) return;
  Target& target = life->session->target_;
  target.time().after(target.way(), [ticket] {
    if (auto alive = ticket.life.lock()) alive->session->close();
  });
}

void Session::answer(const Ticket& ticket, Answer answer) {
  auto life = ticket.life.lock();
  if (!life) return;
  Target& target = life->session->target_;
  if (target.faults.lost_answer_permille > 0 &&
      target.random().below(1000) < static_cast<uint64_t>(target.faults.lost_answer_permille))
    return;
  target.time().after(target.way(), [ticket, boot = target.boots(), answer = std::move(answer)]() mutable {
    auto alive = ticket.life.lock();
    if (!alive || boot != alive->session->target_.boots()) return;
    if (!alive->session->target_.reaches(alive->session->node_, alive->session->path_)) return;
    auto it = alive->waiting.find(ticket.call);
    if (it == alive->waiting.end()) return;
    Done done = std::move(it->second.done);
    alive->waiting.erase(it);
    alive.reset();
    done({true, std::move(answer)});
  });
}

}  // namespace holdfast::sim
