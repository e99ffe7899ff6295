#include "service/tickle/connection_exchange.h"

#include <sys/socket.h>

#include <array>
#include <cstring>
#include <utility>

#include "base/bytes.h"

namespace holdfast {
namespace {

using netaddr::Address;
using netaddr::ConnectionLists;

constexpr size_t ports_bytes = 4;
// Enough for the most IPv6 connections, and for more addresses than a database can hold.
constexpr size_t lists_bytes_max = 4 << 20;

std::string as_payload(const connections::Message& message) {
  return '\1' + message.SerializeAsString();
}

void append_address(const Address& address, std::string* to) {
  to->append(reinterpret_cast<const char*>(address.bytes.data()), address.size());
}

std::string encode_lists(const ConnectionLists& lists) {
  connections::Lists out;
  for (const auto& [address, list] : lists) {
    auto* entry = out.add_lists();
    append_address(address, entry->mutable_address());
    for (const auto& connection : list) {
      std::array<uint8_t, ports_bytes> ports{};
      put_be(ports.data(), connection.client_port, 2);
      put_be(ports.data() + 2, connection.local_port, 2);
      append_address(connection.client, entry->mutable_connections());
      entry->mutable_connections()->append(ports.begin(), ports.end());
    }
  }
  return out.SerializeAsString();
}

Address address_at(const uint8_t* bytes, size_t size) {
  Address out{size == 4 ? AF_INET : AF_INET6};
  memcpy(out.bytes.data(), bytes, size);
  return out;
}

Result<ConnectionLists> decode_lists(const std::string& bytes) {
  connections::Lists lists;
  if (!lists.ParseFromString(bytes)) return fail(ErrorCode::corrupt, "the lists are malformed");
  ConnectionLists out;
  size_t count = 0;
  for (const auto& entry : lists.lists()) {
    const size_t size = entry.address().size(), step = size + ports_bytes;
    if ((size != 4 && size != 16) || entry.connections().size() % step != 0)
      return fail(ErrorCode::corrupt, "a list has a wrong length");
    count += entry.connections().size() / step;
    if (count > shared_connections_max)
      return fail(ErrorCode::corrupt,
                  fmt::format("the lists have more than {} connections", shared_connections_max));
    auto& list = out[address_at(as_u8(entry.address()), size)];
    for (size_t offset = 0; offset < entry.connections().size(); offset += step) {
      const uint8_t* at = as_u8(entry.connections()) + offset;
      list.push_back({address_at(at, size), static_cast<uint16_t>(get_be(at + size, 2)),
                      static_cast<uint16_t>(get_be(at + size + 2, 2))});
    }
  }
  return out;
}

}  // namespace

void ConnectionExchange::share(ConnectionLists lists) {
  std::string encoded = encode_lists(lists);
  store(std::move(lists));
  if (own_ && *own_ == encoded) return;
  own_ = std::make_shared<const std::string>(std::move(encoded));
  for (auto& [peer, outgoing] : outgoing_) send_next(peer, &outgoing);
}

void ConnectionExchange::connected(NodeId peer) {
  send_next(peer, &(outgoing_[peer] = {}));
}

// A transfer always finishes before the next begins. A slow peer thus skips lists, but gets whole ones.
void ConnectionExchange::send_next(NodeId to, Outgoing* outgoing) {
  if (outgoing->awaits_acknowledgement) return;
  if (!outgoing->lists || outgoing->sent_bytes == outgoing->lists->size()) {
    if (outgoing->lists == own_) return;
    *outgoing = {own_, ++transfers_};
  }
  connections::Message message;
  auto* part = message.mutable_part();
  part->set_transfer(outgoing->transfer);
  part->set_offset(outgoing->sent_bytes);
  part->set_data(outgoing->lists->substr(outgoing->sent_bytes, connection_part_bytes));
  outgoing->sent_bytes += part->data().size();
  part->set_is_last(outgoing->sent_bytes == outgoing->lists->size());
  outgoing->awaits_acknowledgement = true;
  send_(to, as_payload(message));
}

Status ConnectionExchange::receive(NodeId from, const std::string& payload) {
  connections::Message message;
  if (!is_for(payload) || !message.ParseFromArray(payload.data() + 1, static_cast<int>(payload.size() - 1)))
    return fail(ErrorCode::corrupt, "the message is malformed");
  if (message.has_part()) {
    connections::Message answer;
    answer.set_acknowledged(message.part().transfer());
    send_(from, as_payload(answer));
    return add_part(from, message.part());
  }
  // An acknowledgement of an older transfer can arrive after a reconnect.
  if (const auto peer = outgoing_.find(from);
      peer != outgoing_.end() && peer->second.transfer == message.acknowledged()) {
    peer->second.awaits_acknowledgement = false;
    send_next(from, &peer->second);
  }
  return {};
}

Status ConnectionExchange::add_part(NodeId from, const connections::Part& part) {
  std::string& buffer = incoming_[from];
  if (part.offset() == 0) buffer.clear();
  if (part.offset() != buffer.size() || buffer.size() + part.data().size() > lists_bytes_max) {
    incoming_.erase(from);
    return fail(ErrorCode::corrupt, "a part is missing, or the lists are too long");
  }
  buffer += part.data();
  if (!part.is_last()) return {};
  HOLDFAST_TRY(auto lists, decode_lists(incoming_.extract(from).mapped()));
  store(std::move(lists));
  return {};
}

void ConnectionExchange::store(ConnectionLists lists) {
  for (auto& [address, list] : lists) {
    drop(address);
    if (list.empty()) continue;
    stored_count_ += list.size();
    stored_[address] = {std::move(list), ++stamps_};
    by_stamp_[stamps_] = address;
  }
  while (stored_count_ > stored_connections_max) drop(by_stamp_.begin()->second);
}

void ConnectionExchange::drop(const Address& address) {
  const auto entry = stored_.extract(address);
  if (!entry) return;
  stored_count_ -= entry.mapped().connections.size();
  by_stamp_.erase(entry.mapped().stamp);
}

std::vector<netaddr::Connection> ConnectionExchange::stored(const Address& address) const {
  const auto found = stored_.find(address);
  return found == stored_.end() ? std::vector<netaddr::Connection>() : found->second.connections;
}

}  // namespace holdfast
