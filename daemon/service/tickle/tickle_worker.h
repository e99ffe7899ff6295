// Samples the connections of this node's virtual IPs, and sends tickle ACKs to the clients of their previous
// owners. One thread uses it, and its calls can block in the kernel.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/time/time.h"
#include "netaddr/tcp/tickle.h"
#include "service/tickle/connection_exchange.h"
#include "service/tickle/served_addresses.h"

namespace holdfast {

class TickleWorker {
 public:
  struct Callbacks {
    ConnectionExchange::Send send;
    std::function<bool()> has_lease;
    // Called after the first round for an address, with the number of segments sent.
    std::function<void(const std::string& resource, size_t connections)> on_tickled;
    std::function<void(size_t connections)> on_stored;  // the total of all addresses
    std::function<void(const std::string& text)> warn;
  };
  explicit TickleWorker(Callbacks callbacks) : callbacks_(std::move(callbacks)), exchange_(callbacks_.send) {}

  void apply(const ServedAddresses::Changes& changes);
  void connected(NodeId peer) { exchange_.connected(peer); }
  void disconnected(NodeId peer) { exchange_.disconnected(peer); }
  void receive(NodeId from, const std::string& payload);

  // The interface of PollingWorker.
  static int descriptor() { return -1; }
  std::chrono::milliseconds work();

 private:
  // The connections that an address had before it came online here.
  struct Inherited {
    std::vector<netaddr::Connection> connections;
    size_t round = 0, next = 0, sent = 0;
    Instant due;
    std::optional<netaddr::TickleSocket> socket;  // open during a round
  };
  using LocalAddresses = std::map<netaddr::Address, netaddr::InterfaceAddress>;

  const LocalAddresses& local_addresses();
  Status sample();
  Instant send_due(Instant now);
  void send_some(const ServedAddress& served, Inherited* inherited, size_t* budget);
  void warn_rarely(const std::string& text);

  const Callbacks callbacks_;
  ConnectionExchange exchange_;
  std::map<netaddr::Address, ServedAddress> served_;
  std::map<netaddr::Address, Inherited> inherited_;
  std::optional<LocalAddresses> local_;  // cached during one work()
  std::string counters_;                 // at the last sample; empty if the next sample must not be skipped
  Instant sample_at_, warn_at_;
};

}  // namespace holdfast
