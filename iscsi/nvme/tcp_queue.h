// One queue of an NVMe/TCP controller: a TCP connection that carries one command at a time, without digests.
#pragma once

#include <functional>

#include "base/io/local_socket.h"
#include "iscsi/nvme/transport.h"

namespace holdfast::nvme {

// Returns a connected socket. Its close discards the data that has not been sent.
Result<Descriptor> dial(const scsi::Attachment& attachment, const Deadline& deadline);

// After an error, destroy the queue. Errors: timeout, connection_lost.
class TcpQueue {
 public:
  explicit TcpQueue(Descriptor socket) : socket_(std::move(socket)) {}

  // Negotiates the connection. Call it first.
  Status start(const Deadline& deadline);
  // With `in_capsule`, data for the target follows the command at once. Otherwise the target asks for the
  // data, and `before_data` runs then, if it is set.
  Result<Completion> execute(const Command& command, bool in_capsule, const Deadline& deadline,
                             const std::function<void()>& before_data = {});
  // Makes execute() fail instead of waiting for the target. Any thread may call it.
  void interrupt();

 private:
  Status send_pdu(std::string header, std::string_view data, const Deadline& deadline);
  Result<std::string> receive(size_t size, const Deadline& deadline);
  Result<std::string> receive_header(const Deadline& deadline);
  Status send_requested_data(const std::string& request, const Command& command, const Deadline& deadline);
  Result<size_t> receive_data(const std::string& header, const Command& command, size_t received,
                              const Deadline& deadline);

  const Descriptor socket_;
  uint16_t command_id_ = 0;
  size_t data_alignment_ = 4, data_bytes_max_ = 4096;  // of one PDU to the target
};

}  // namespace holdfast::nvme
