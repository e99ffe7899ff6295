// A scripted NVMe/TCP target on a socket pair, for answers that a real target does not give.
#pragma once

#include <sys/socket.h>

#include <string>

#include "base/bytes.h"
#include "iscsi/nvme/tcp_queue.h"

namespace holdfast::nvme {

class ScriptedQueue {
 public:
  ScriptedQueue() : ScriptedQueue(socket_pair().value()) {}

  // Returns the header of a PDU that belongs to the first command.
  static std::string header(uint8_t type, uint32_t offset = 0, uint32_t length = 0, uint8_t flags = 0) {
    std::string out(24, '\0');
    uint8_t* bytes = as_u8(out);
    bytes[0] = type;
    bytes[1] = flags;
    bytes[2] = 24;
    put_le(bytes + 4, type == data_pdu ? 24 + length : 24, 4);
    put_le(bytes + (type == response_pdu ? 20 : 8), 1, 2);
    put_le(bytes + 12, offset, 4);
    put_le(bytes + 16, length, 4);
    return out;
  }
  static constexpr uint8_t response_pdu = 5, data_pdu = 7, request_pdu = 9;

  // The target answers with `script`, and then closes its side.
  Result<Completion> run(uint8_t opcode, std::string& buffer, const std::string& script) {
    send(target_.get(), script.data(), script.size(), MSG_NOSIGNAL);
    shutdown(target_.get(), SHUT_WR);
    return queue_.execute({"test", false, opcode, 1, {}, buffer.data(), static_cast<uint32_t>(buffer.size())},
                          false, Deadline(Duration::seconds(10)));
  }

  std::string received() const {
    std::string out(size_t{64} << 10, '\0');
    out.resize(
        static_cast<size_t>(std::max<ssize_t>(0, recv(target_.get(), out.data(), out.size(), MSG_DONTWAIT))));
    return out;
  }

 private:
  explicit ScriptedQueue(std::pair<Descriptor, Descriptor> ends)
      : queue_(std::move(ends.first)), target_(std::move(ends.second)) {}

  TcpQueue queue_;
  Descriptor target_;
};

}  // namespace holdfast::nvme
