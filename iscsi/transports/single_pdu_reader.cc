#include "iscsi/transports/single_pdu_reader.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/bytes.h"

namespace holdfast::scsi {
namespace {

using PduHeader = std::array<uint8_t, 48>;  // no PDU is shorter

// RFC 7143, 11.4.
bool is_scsi_response(const PduHeader& header, uint32_t task_tag) {
  constexpr uint8_t opcode = 0x21;
  constexpr size_t task_tag_offset = 16;
  return header[0] == opcode && get_be(&header[task_tag_offset], sizeof task_tag) == task_tag;
}

}  // namespace

bool SinglePduReader::serve(int fd, uint32_t task_tag, const std::function<bool()>& read) {
  if (feed_.get() < 0) {
    auto ends = socket_pair();
    if (!ends || fcntl(ends->second.get(), F_SETFL, O_NONBLOCK) != 0) return false;
    feed_ = std::move(ends->first);
    copy_ = std::move(ends->second);
  }
  PduHeader bytes{};
  const ssize_t offered = recv(fd, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  if (offered <= 0) return offered < 0 && (errno == EAGAIN || errno == EINTR);
  if (offered == std::ssize(bytes) && is_scsi_response(bytes, task_tag)) return read();
  const Descriptor socket(fcntl(fd, F_DUPFD_CLOEXEC, 0));
  if (socket.get() < 0 || write(feed_.get(), bytes.data(), static_cast<size_t>(offered)) != offered)
    return false;
  const bool is_read = dup3(copy_.get(), fd, O_CLOEXEC) == fd && read();
  const bool is_restored = dup3(socket.get(), fd, O_CLOEXEC) == fd;
  const ssize_t used = offered - std::max<ssize_t>(0, recv(copy_.get(), bytes.data(), bytes.size(), 0));
  return is_read && is_restored &&
         (used == 0 || recv(fd, bytes.data(), static_cast<size_t>(used), MSG_DONTWAIT) == used);
}

}  // namespace holdfast::scsi
