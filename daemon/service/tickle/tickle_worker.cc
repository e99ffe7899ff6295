#include "service/tickle/tickle_worker.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>

#include "base/time/clock.h"

namespace holdfast {
namespace {

constexpr Duration sample_interval = Duration::seconds(1), sample_interval_max = Duration::seconds(10);
constexpr int64_t sample_pause_factor = 20;  // sampling uses at most a twentieth of a core
// Later rounds replace lost segments. Linux answers at most one of them in 500 ms on each connection.
constexpr std::array pauses_after_rounds{Duration::milliseconds(200), Duration::milliseconds(800),
                                         Duration::seconds(3)};
// Small bursts do not overflow the queues that heartbeats use too.
constexpr size_t burst_segments = 128;
constexpr Duration burst_pause = Duration::milliseconds(1);
constexpr Duration postponement = Duration::milliseconds(100);  // without the lease or the address
constexpr Duration warning_interval = Duration::seconds(3600);

}  // namespace

void TickleWorker::apply(const ServedAddresses::Changes& changes) {
  for (const auto& released : changes.released) {
    const auto found = served_.find(released.address);
    if (found == served_.end() || found->second.group != released.group) continue;
    served_.erase(found);
    inherited_.erase(released.address);
    // A peer that connects later must not get the old list from this node.
    counters_.clear();
    if (served_.empty()) exchange_.share({});
  }
  for (const auto& served : changes.served) {
    if (std::exchange(served_[served.address], served).generation == served.generation) continue;
    counters_.clear();
    if (auto connections = exchange_.stored(served.address); !connections.empty())
      inherited_[served.address] = {std::move(connections)};
  }
}

void TickleWorker::receive(NodeId from, const std::string& payload) {
  if (const Status received = exchange_.receive(from, payload); !received)
    warn_rarely(fmt::format("Cannot use the client connections from the node with id {}, ignoring: {}",
                            from.value, received.error().text()));
}

std::chrono::milliseconds TickleWorker::work() {
  local_.reset();
  Instant next = send_due(uptime_now());
  if (!served_.empty() && uptime_now() >= sample_at_) {
    const Duration before = read_clock(CLOCK_THREAD_CPUTIME_ID);
    if (const Status sampled = sample(); !sampled)
      warn_rarely(
          fmt::format("{}. After a failover, clients may wait for their own timeouts. Check that this "
                      "command works: ss -tn",
                      sampled.error().text()));
    const Duration used = read_clock(CLOCK_THREAD_CPUTIME_ID) - before;
    sample_at_ = uptime_now() + std::clamp(used * sample_pause_factor, sample_interval, sample_interval_max);
  }
  if (!served_.empty()) next = std::min(next, sample_at_);
  callbacks_.on_stored(exchange_.stored_count());
  const Duration left = next - uptime_now() + Duration::microseconds(999);
  return std::chrono::milliseconds(std::clamp<int64_t>(left.ms(), 0, 3'600'000));
}

const TickleWorker::LocalAddresses& TickleWorker::local_addresses() {
  if (local_) return *local_;
  local_.emplace();
  if (const auto all = netaddr::list_addresses())
    for (const auto& item : *all) local_->emplace(item.address, item);
  else
    warn_rarely(all.error().text() + ", so this node sends no tickle ACKs");
  return *local_;
}

// Without the lease or the address, this node may have closed connections whose clients have not noticed. The
// other nodes must then keep their older list.
Status TickleWorker::sample() {
  const std::string counters = netaddr::connection_counters().value_or("");
  if ((!counters.empty() && counters == counters_) || !callbacks_.has_lease()) return {};
  netaddr::ConnectionLists lists;
  size_t room = shared_connections_max;
  for (const auto& [address, served] : served_) {
    auto& list = lists[address];
    // The next owner needs the inherited connections if this node fails before their reset.
    if (const auto inherited = inherited_.find(address); inherited != inherited_.end()) {
      const auto& connections = inherited->second.connections;
      list.assign(connections.begin(), connections.begin() + std::min(room, connections.size()));
    }
    room -= list.size();
  }
  HOLDFAST_TRY(const size_t omitted, netaddr::list_connections(room, &lists));
  if (omitted > 0 && inherited_.empty())
    warn_rarely(
        fmt::format("The virtual IPs of this node have {} connections, but only {} get a tickle ACK "
                    "after a failover. Set TickleAcks=0 on less important addresses",
                    room + omitted, room));
  local_.reset();
  const size_t absent =
      std::erase_if(lists, [this](const auto& list) { return !local_addresses().contains(list.first); });
  if (!callbacks_.has_lease()) return {};
  for (auto& [address, list] : lists) {
    std::ranges::sort(list);
    list.erase(std::unique(list.begin(), list.end()), list.end());
  }
  exchange_.share(std::move(lists));
  counters_ = absent == 0 ? counters : "";
  return {};
}

// Sends one burst, and returns the time of the next.
Instant TickleWorker::send_due(Instant now) {
  Instant next = Instant::infinite();
  size_t budget = burst_segments;
  for (auto entry = inherited_.begin(); entry != inherited_.end();) {
    const ServedAddress& served = served_.at(entry->first);
    Inherited& inherited = entry->second;
    if (served.is_ready && now >= inherited.due && budget > 0) send_some(served, &inherited, &budget);
    if (inherited.round > pauses_after_rounds.size()) {
      entry = inherited_.erase(entry);
      counters_.clear();
      continue;
    }
    if (served.is_ready)
      next = std::min(next, inherited.due);
    else
      inherited.socket.reset();
    ++entry;
  }
  return std::max(next, uptime_now() + burst_pause);
}

void TickleWorker::send_some(const ServedAddress& served, Inherited* inherited, size_t* budget) {
  const auto postpone = [&] {
    inherited->socket.reset();
    inherited->due = uptime_now() + postponement;
  };
  const auto warn = [&](const Error& error) {
    warn_rarely(
        fmt::format("Cannot send all tickle ACKs of '{}', so some clients may wait for their own "
                    "timeouts: {}. Check the routes and the firewall of this node",
                    served.resource, error.text()));
  };
  if (!inherited->socket) {
    const auto local = local_addresses().find(served.address);
    if (local == local_addresses().end()) return postpone();
    if (auto opened = netaddr::TickleSocket::open(local->second)) {
      inherited->socket = std::move(*opened);
    } else {
      warn(opened.error());
      inherited->next = inherited->connections.size();  // the next round tries again
    }
  }
  for (; inherited->next < inherited->connections.size(); ++inherited->next, --*budget) {
    if (*budget == 0) return;
    if (!callbacks_.has_lease()) return postpone();
    if (const Status sent = inherited->socket->send(inherited->connections[inherited->next]))
      ++inherited->sent;
    else
      warn(sent.error());
  }
  if (inherited->round == 0) callbacks_.on_tickled(served.resource, inherited->sent);
  if (inherited->round < pauses_after_rounds.size())
    inherited->due = uptime_now() + pauses_after_rounds[inherited->round];
  ++inherited->round;
  inherited->next = 0;
  inherited->socket.reset();
}

void TickleWorker::warn_rarely(const std::string& text) {
  if (uptime_now() < warn_at_) return;
  warn_at_ = uptime_now() + warning_interval;
  callbacks_.warn(text);
}

}  // namespace holdfast
