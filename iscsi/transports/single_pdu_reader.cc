#include "iscsi/transports/single_pdu_reader.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace holdfast::scsi {

bool SinglePduReader::serve(int fd, const std::function<bool()>& read) {
  if (feed_.get() < 0) {
    auto ends = socket_pair();
    if (!ends || fcntl(ends->second.get(), F_SETFL, O_NONBLOCK) != 0) return false;
    feed_ = std::move(ends->first);
    copy_ = std::move(ends->second);
  }
  std::array<char, 48> bytes{};  // no PDU is shorter
  const ssize_t offered = recv(fd, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  if (offered <= 0) return offered < 0 && (errno == EAGAIN || errno == EINTR);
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
