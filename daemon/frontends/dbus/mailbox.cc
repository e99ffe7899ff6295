#include "frontends/dbus/mailbox.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include "base/assert.h"

namespace holdfast::dbus {

Mailbox::Mailbox(sd_event* event) : fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  HOLDFAST_ASSERT(fd_ >= 0 && sd_event_add_io(event, nullptr, fd_, EPOLLIN, on_ready, this) >= 0);
}

void Mailbox::post(std::function<void()> work) {
  {
    std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(work));
  }
  eventfd_write(fd_, 1);
}

int Mailbox::on_ready(sd_event_source*, int fd, uint32_t, void* self) {
  auto& box = *static_cast<Mailbox*>(self);
  eventfd_t count;
  eventfd_read(fd, &count);
  std::vector<std::function<void()>> work;
  {
    std::lock_guard lock(box.mutex_);
    work.swap(box.waiting_);
  }
  for (const auto& each : work) each();
  return 0;
}

}  // namespace holdfast::dbus
