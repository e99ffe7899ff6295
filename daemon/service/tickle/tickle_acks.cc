#include "service/tickle/tickle_acks.h"

#include "base/time/clock.h"
#include "journal/journal.h"

namespace holdfast {
namespace {

api::Event tickled_event(const std::string& resource, size_t connections) {
  api::Event event;
  event.set_wall_time_ms(wall_clock_ms());
  event.set_boottime_ns(static_cast<uint64_t>(uptime_now().ns));
  event.set_kind("CLIENTS");
  event.set_object(resource);
  event.set_new_value("notified");
  event.set_cause(
      fmt::format("sent tickle ACKs on {} connection{}", connections, connections == 1 ? "" : "s"));
  return event;
}

}  // namespace

TickleAcks::TickleAcks(const LoopQueue& loop, NodeId self, ConnectionExchange::Send send,
                       std::function<void(api::Event)> publish)
    : served_(self) {
  const TickleWorker::Callbacks callbacks{
      .send =
          [loop, send = std::move(send)](NodeId to, std::string payload) {
            loop.post([send, to, payload = std::move(payload)] { send(to, payload); });
          },
      .has_lease = [shared = shared_] { return uptime_now().ns < shared->lease_until_ns; },
      .on_tickled =
          [loop, publish = std::move(publish)](const std::string& resource, size_t connections) {
            loop.post([publish, event = tickled_event(resource, connections)] { publish(event); });
          },
      .on_stored = [shared = shared_](size_t connections) { shared->stored_count = connections; },
      .warn = [](const std::string& text) { log(Priority::warning, text); }};
  worker_.emplace("tickle", [callbacks] { return std::make_unique<TickleWorker>(callbacks); });
}

void TickleAcks::follow(const core::Output::ReplicaWrite& write, const core::Tree& tree) {
  if (write.news)
    served_.follow(write.notices, tree);
  else
    served_.on_tree_replaced();
}

void TickleAcks::after_step(const core::Core& core) {
  const bool takes_part = core.takes_part() && !core.leaving();
  shared_->lease_until_ns = takes_part ? core.membership().lease_until().ns : 0;
  // A step with a bulk update has no time to spare.
  if (!takes_part || core.updates().busy()) return;
  if (auto changes = served_.take_changes(core.tree()); !changes.released.empty() || !changes.served.empty())
    worker_->push([changes = std::move(changes)](TickleWorker& worker) { worker.apply(changes); });
}

void TickleAcks::connected(NodeId peer, uint32_t protocol_version) {
  if (protocol_version >= tickle_level)
    worker_->push([peer](TickleWorker& worker) { worker.connected(peer); });
}

void TickleAcks::disconnected(NodeId peer) {
  worker_->push([peer](TickleWorker& worker) { worker.disconnected(peer); });
}

void TickleAcks::receive(NodeId from, std::string payload) {
  worker_->push(
      [from, payload = std::move(payload)](TickleWorker& worker) { worker.receive(from, payload); });
}

}  // namespace holdfast
