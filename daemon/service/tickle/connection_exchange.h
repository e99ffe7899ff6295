// Copies the lists of client connections from each owner to the other nodes, and stores the newest list of
// each address. It makes no system call, and is not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/ids.h"
#include "netaddr/tcp/connections.h"
#include "proto/connections.pb.h"

namespace holdfast {

// A node shares at most this many connections of all its addresses.
inline constexpr size_t shared_connections_max = 65'536;
// Beyond this total, a node drops the lists that it received first.
inline constexpr size_t stored_connections_max = 4 * shared_connections_max;
// Only one part is in flight to each peer, so a database update waits behind at most this much data.
inline constexpr size_t connection_part_bytes = 8 << 10;

class ConnectionExchange {
 public:
  // `send` queues a payload on the ordered channel, and must not call this object.
  using Send = std::function<void(NodeId to, std::string payload)>;
  explicit ConnectionExchange(Send send) : send_(std::move(send)) {}

  // No other message between nodes starts with this byte.
  static bool is_for(const std::string& payload) { return payload.starts_with('\1'); }

  // Stores the lists of this node, and sends them to the peers if they have changed.
  void share(netaddr::ConnectionLists lists);
  void connected(NodeId peer);
  void disconnected(NodeId peer) { outgoing_.erase(peer); }
  // A malformed message changes no stored list.
  Status receive(NodeId from, const std::string& payload);

  // A list stays after its owner has stopped sharing the address, because the next owner needs it.
  std::vector<netaddr::Connection> stored(const netaddr::Address& address) const;
  size_t stored_count() const { return stored_count_; }

 private:
  struct Outgoing {
    std::shared_ptr<const std::string> lists;
    uint64_t transfer = 0;
    size_t sent_bytes = 0;
    bool awaits_acknowledgement = false;
  };
  struct Stored {
    std::vector<netaddr::Connection> connections;
    uint64_t stamp = 0;
  };

  void send_next(NodeId to, Outgoing* outgoing);
  Status add_part(NodeId from, const connections::Part& part);
  void store(netaddr::ConnectionLists lists);
  void drop(const netaddr::Address& address);

  const Send send_;
  std::shared_ptr<const std::string> own_;  // serialized; null before the first share()
  std::map<NodeId, Outgoing> outgoing_;
  // This survives a disconnect, because the sender may continue its transfer without noticing one.
  std::map<NodeId, std::string> incoming_;
  uint64_t transfers_ = 0, stamps_ = 0;
  std::map<netaddr::Address, Stored> stored_;
  std::map<uint64_t, netaddr::Address> by_stamp_;
  size_t stored_count_ = 0;
};

}  // namespace holdfast
