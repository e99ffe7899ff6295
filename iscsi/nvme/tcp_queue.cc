#include "iscsi/nvme/tcp_queue.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "base/bytes.h"

namespace holdfast::nvme {
namespace {

enum class Pdu : uint8_t {
  connection_request = 0,
  connection_response = 1,
  command = 4,
  response = 5,
  data_to_target = 6,
  data_from_target = 7,
  ready_to_transfer = 9,
};
constexpr uint8_t flag_last = 0x04, flag_success = 0x08;
constexpr size_t common_header_bytes = 8, short_header_bytes = 24, command_header_bytes = 72,
                 connection_header_bytes = 128;

uint64_t field(const std::string& bytes, size_t at, int size) {
  return get_le(as_u8(bytes) + at, size);
}
void set_field(std::string& bytes, size_t at, uint64_t value, int size) {
  put_le(as_u8(bytes) + at, value, size);
}
Pdu type_of(const std::string& header) {
  return static_cast<Pdu>(field(header, 0, 1));
}

std::string new_header(Pdu type, size_t size) {
  std::string out(size, '\0');
  set_field(out, 0, static_cast<uint8_t>(type), 1);
  set_field(out, 2, size, 1);
  return out;
}

std::unexpected<Error> protocol_error(std::string_view what) {
  return fail(ErrorCode::connection_lost, fmt::format("the target broke the NVMe/TCP protocol: {}", what));
}

using AddressList = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

Result<AddressList> numeric_address(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
    return fail(ErrorCode::invalid_argument, fmt::format("'{}' is not a numeric address", host));
  return AddressList(found, freeaddrinfo);
}

}  // namespace

Result<Descriptor> dial(const scsi::Attachment& attachment, const Deadline& deadline) {
  const auto failed = [](int error) {
    return fail(ErrorCode::unreachable, std::generic_category().message(error));
  };
  HOLDFAST_TRY(const auto target, numeric_address(attachment.host, attachment.port));
  Descriptor out(socket(target->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int fd = out.get(), on = 1;
  const linger discard{1, 0};
  const std::string& interface = attachment.nvme.interface;
  if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      setsockopt(fd, SOL_SOCKET, SO_LINGER, &discard, sizeof discard) != 0 ||
      (!interface.empty() && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface.data(),
                                        static_cast<socklen_t>(interface.size())) != 0))
    return failed(errno);
  if (!attachment.nvme.source_address.empty()) {
    HOLDFAST_TRY(const auto source, numeric_address(attachment.nvme.source_address, 0));
    if (bind(fd, source->ai_addr, source->ai_addrlen) != 0) return failed(errno);
  }
  if (connect(fd, target->ai_addr, target->ai_addrlen) != 0 && errno != EINPROGRESS) return failed(errno);
  if (!wait_ready(fd, POLLOUT, scsi::now() + deadline.left())) return failed(ETIMEDOUT);
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) return failed(errno);
  if (error != 0) return failed(error);
  return out;
}

void TcpQueue::interrupt() {
  shutdown(socket_.get(), SHUT_RD);
}

Status TcpQueue::send_pdu(std::string header, std::string_view data, const Deadline& deadline) {
  std::string pdu = std::move(header);
  if (!data.empty()) {
    pdu.resize((pdu.size() + data_alignment_ - 1) / data_alignment_ * data_alignment_);
    set_field(pdu, 3, pdu.size(), 1);
    pdu += data;
  }
  set_field(pdu, 4, pdu.size(), 4);
  for (std::string_view rest = pdu; !rest.empty();) {
    if (deadline.passed()) return fail(ErrorCode::timeout, "the target did not accept the command in time");
    const ssize_t sent = send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0)
      rest.remove_prefix(static_cast<size_t>(sent));
    else if (errno == EAGAIN)
      wait_ready(socket_.get(), POLLOUT, scsi::now() + deadline.left());
    else if (errno != EINTR)
      return fail(ErrorCode::connection_lost, "the connection broke", errno);
  }
  return {};
}

Result<std::string> TcpQueue::receive(size_t size, const Deadline& deadline) {
  auto bytes = receive_exactly(socket_.get(), size, scsi::now() + deadline.left(), nullptr);
  if (!bytes)
    bytes.error().message = bytes.error().code == ErrorCode::timeout ? "the target did not answer in time"
                                                                     : "the connection broke";
  return bytes;
}

Result<std::string> TcpQueue::receive_header(const Deadline& deadline) {
  HOLDFAST_TRY(std::string header, receive(short_header_bytes, deadline));
  if (field(header, 2, 1) != short_header_bytes) return protocol_error("a header has the wrong length");
  if (type_of(header) != Pdu::data_from_target && field(header, 4, 4) != short_header_bytes)
    return protocol_error(fmt::format("unexpected PDU of type {}", field(header, 0, 1)));
  if (field(header, type_of(header) == Pdu::response ? 20 : 8, 2) != command_id_)
    return protocol_error("an answer belongs to another command");
  return header;
}

Status TcpQueue::start(const Deadline& deadline) {
  RETURN_IF_ERROR(send_pdu(new_header(Pdu::connection_request, connection_header_bytes), {}, deadline));
  HOLDFAST_TRY(const std::string response, receive(connection_header_bytes, deadline));
  if (type_of(response) != Pdu::connection_response || field(response, 4, 4) != connection_header_bytes)
    return protocol_error("the first answer is not a connection response");
  constexpr uint64_t alignment_code_max = 31;
  if (field(response, 8, 2) != 0 || field(response, 10, 1) > alignment_code_max ||
      field(response, 11, 1) != 0)
    return protocol_error("the connection response has options that were not offered");
  data_alignment_ = (field(response, 10, 1) + 1) * 4;
  data_bytes_max_ = std::max<size_t>(data_bytes_max_, field(response, 12, 4));
  return {};
}

Status TcpQueue::send_requested_data(const std::string& request, const Command& command,
                                     const Deadline& deadline) {
  const uint64_t start = field(request, 12, 4), end = start + field(request, 16, 4);
  if (!command.sends_data() || start == end || end > command.size)
    return protocol_error("a request for data does not fit the command");
  for (uint64_t at = start; at < end; at += data_bytes_max_) {
    const size_t size = std::min<uint64_t>(data_bytes_max_, end - at);
    std::string header = new_header(Pdu::data_to_target, short_header_bytes);
    set_field(header, 1, at + size == end ? flag_last : 0, 1);
    set_field(header, 8, field(request, 8, 4), 4);  // command id and transfer tag
    set_field(header, 12, at, 4);
    set_field(header, 16, size, 4);
    RETURN_IF_ERROR(
        send_pdu(std::move(header), {static_cast<const char*>(command.data) + at, size}, deadline));
  }
  return {};
}

// Returns the number of bytes of the command that have arrived.
Result<size_t> TcpQueue::receive_data(const std::string& header, const Command& command, size_t received,
                                      const Deadline& deadline) {
  const uint64_t data_at = std::max<uint64_t>(field(header, 3, 1), short_header_bytes),
                 size = field(header, 16, 4);
  if (command.sends_data() || field(header, 12, 4) != received || size == 0 ||
      size > command.size - received || field(header, 4, 4) != data_at + size)
    return protocol_error("the data does not fit the command");
  HOLDFAST_TRY(const std::string padded, receive(data_at - short_header_bytes + size, deadline));
  padded.copy(static_cast<char*>(command.data) + received, size, padded.size() - size);
  return received + size;
}

Result<Completion> TcpQueue::execute(const Command& command, bool in_capsule, const Deadline& deadline,
                                     const std::function<void()>& before_data) {
  constexpr uint8_t uses_sgl = 0x40, sgl_in_capsule = 0x01, sgl_transport = 0x5a;
  in_capsule = in_capsule && command.sends_data();
  command_id_ = static_cast<uint16_t>(command_id_ % 0xfffe + 1);  // 0xffff is reserved
  std::string header = new_header(Pdu::command, command_header_bytes);
  constexpr size_t entry = common_header_bytes;
  set_field(header, entry, command.opcode, 1);
  set_field(header, entry + 1, uses_sgl, 1);
  set_field(header, entry + 2, command_id_, 2);
  set_field(header, entry + 4, command.namespace_id, 4);
  set_field(header, entry + 32, command.size, 4);
  set_field(header, entry + 39, in_capsule ? sgl_in_capsule : sgl_transport, 1);
  for (size_t i = 0; i < command.words.size(); ++i)
    set_field(header, entry + 40 + 4 * i, command.words[i], 4);
  const std::string_view data(static_cast<const char*>(command.data), in_capsule ? command.size : 0);
  RETURN_IF_ERROR(send_pdu(std::move(header), data, deadline));

  for (size_t received = 0;;) {
    HOLDFAST_TRY(const std::string answer, receive_header(deadline));
    Completion done;
    if (type_of(answer) == Pdu::ready_to_transfer) {
      if (before_data) before_data();
      RETURN_IF_ERROR(send_requested_data(answer, command, deadline));
      continue;
    } else if (type_of(answer) == Pdu::data_from_target) {
      HOLDFAST_TRY(received, receive_data(answer, command, received, deadline));
      if ((field(answer, 1, 1) & flag_success) == 0) continue;
    } else if (type_of(answer) == Pdu::response) {
      done = {static_cast<uint16_t>(field(answer, 22, 2) >> 1 & status_mask), field(answer, 8, 8)};
    } else {
      return protocol_error(fmt::format("unexpected PDU of type {}", field(answer, 0, 1)));
    }
    // A report may be shorter than its buffer.
    if (done.status == 0 && !command.admin && command.opcode == opcode::read && received != command.size)
      return protocol_error("a read is incomplete");
    return done;
  }
}

}  // namespace holdfast::nvme
