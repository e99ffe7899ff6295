// Mailbox: work that other threads have for the thread of the bus. sd-bus belongs to one thread, and
// libholdfast blocks, so every request to the cluster service has a thread of its own and comes back through
// here.
#pragma once

#include <systemd/sd-event.h>

#include <functional>
#include <mutex>
#include <vector>

namespace holdfast::dbus {

// Lives as long as the process: threads that hang may still use it at the end.
class Mailbox {
 public:
  // Runs what is posted from the loop of `event`.
  explicit Mailbox(sd_event* event);
  // From any thread.
  void post(std::function<void()> work);

 private:
  static int on_ready(sd_event_source*, int fd, uint32_t events, void* self);

  int fd_;
  std::mutex mutex_;
  std::vector<std::function<void()>> waiting_;
};

}  // namespace holdfast::dbus
