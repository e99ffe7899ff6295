#include "monitor/event_watch.h"

#include <fcntl.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>

#include "base/assert.h"

namespace holdfast::monitor {

EventWatch::EventWatch() : events_(epoll_create1(EPOLL_CLOEXEC)) {
  HOLDFAST_ASSERT(events_.get() >= 0);
}

Status EventWatch::set(const std::string& resource, uint64_t online_number, int fd) {
  if (const auto known = watched_.find(resource); known != watched_.end()) {
    if (fd >= 0 && known->second.online_number == online_number) return {};
    epoll_ctl(events_.get(), EPOLL_CTL_DEL, known->second.copy.get(), nullptr);
    watched_.erase(known);
  }
  if (fd < 0) return {};
  const auto& [name, watched] =
      *watched_.emplace(resource, Watched{online_number, Descriptor(fcntl(fd, F_DUPFD_CLOEXEC, 0))}).first;
  epoll_event event{EPOLLIN, {.ptr = const_cast<std::string*>(&name)}};
  if (watched.copy.get() >= 0 && epoll_ctl(events_.get(), EPOLL_CTL_ADD, watched.copy.get(), &event) == 0)
    return {};
  return fail(errno == EBADF || errno == EPERM ? ErrorCode::invalid_argument : ErrorCode::io,
              "Cannot watch the event descriptor of the resource", errno);
}

std::vector<std::string> EventWatch::fired() const {
  std::array<epoll_event, 64> ready{};
  const int count = epoll_wait(events_.get(), ready.data(), ready.size(), 0);
  std::vector<std::string> out;
  for (const epoll_event& event : std::span(ready.data(), static_cast<size_t>(std::max(count, 0))))
    out.push_back(*static_cast<const std::string*>(event.data.ptr));
  return out;
}

}  // namespace holdfast::monitor
