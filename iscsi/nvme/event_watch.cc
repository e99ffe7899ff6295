#include "iscsi/nvme/event_watch.h"

#include <fcntl.h>
#include <linux/netlink.h>
#include <linux/nvme_ioctl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <mutex>
#include <set>
#include <thread>

#include "base/io/local_socket.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/transport.h"

namespace holdfast::nvme {
namespace {

// A controller withholds further reservation events until its notification log is empty. An error only delays
// the detection until the next periodic check.
void read_notifications(const std::string& controller) {
  constexpr uint32_t log_id = 0x80, entry_bytes = 64, entries_max = 256;
  const Descriptor device(open(("/dev/" + controller).c_str(), O_RDONLY | O_CLOEXEC));
  for (uint32_t count = 0; count < entries_max; ++count) {
    std::array<uint8_t, entry_bytes> entry{};
    nvme_passthru_cmd call{};
    call.opcode = opcode::get_log_page;
    call.nsid = UINT32_MAX;
    call.addr = reinterpret_cast<uintptr_t>(entry.data());
    call.data_len = entry_bytes;
    call.cdw10 = log_id | (entry_bytes / 4 - 1) << 16;
    if (ioctl(device.get(), NVME_IOCTL_ADMIN_CMD, &call) != 0 || entry[9] == 0) return;  // no further entries
  }
}

}  // namespace

class EventWatch::Listener {
 public:
  Listener(std::vector<std::string> devices, std::function<void()> on_event, Descriptor events,
           std::pair<Descriptor, Descriptor> stop)
      : devices_(std::move(devices)),
        events_(std::move(events)),
        stop_(std::move(stop)),
        on_event_(std::move(on_event)) {
    update_controllers();
  }

  void run() {
    pthread_setname_np(pthread_self(), "nvme-events");
    for (const auto& controller : known_) read_notifications(controller);
    while (true) {
      std::array<pollfd, 2> wanted{{{events_.get(), POLLIN, 0}, {stop_.first.get(), POLLIN, 0}}};
      if (poll(wanted.data(), wanted.size(), -1) < 0) continue;
      if (wanted[1].revents != 0) return;
      handling_ = true;
      receive();
      handling_ = false;
    }
  }

  void stop() {
    const std::lock_guard lock(mutex_);
    on_event_ = nullptr;
    shutdown(stop_.second.get(), SHUT_RDWR);
  }

  bool stayed_connected() const {
    for (const auto& device : devices_)
      for (const auto& controller : disk::nvme_controllers(device))
        if (!controller.live) return false;
    // The kernel queues the event before the controller can be used again. Wait until it has been handled.
    const Deadline deadline(Duration::seconds(1));
    while (wait_ready(events_.get(), POLLIN, {}) || handling_) {
      if (deadline.passed()) return false;
      sleep_for(Duration::milliseconds(1));
    }
    return !interrupted_;
  }

 private:
  // Controllers that have gone stay known, because their last event follows their removal.
  void update_controllers() {
    for (const auto& device : devices_)
      for (const auto& controller : disk::nvme_controllers(device)) known_.insert(controller.name);
  }

  void notify() {
    const std::lock_guard lock(mutex_);
    if (on_event_) on_event_();
  }

  void receive() {
    std::array<char, 4096> message{};
    const ssize_t size = recv(events_.get(), message.data(), message.size(), MSG_DONTWAIT);
    if (size < 0 && errno == ENOBUFS) {  // Events were lost.
      interrupted_ = true;
      notify();
    }
    if (size <= 0) return;
    const auto fields = split({message.data(), static_cast<size_t>(size)}, '\0');
    if (!is_in("SUBSYSTEM=nvme", fields)) return;
    update_controllers();
    const std::string controller = base_name(fields.front());  // "ACTION@PATH"
    if (!known_.contains(controller)) return;
    const bool from_target =
        std::ranges::any_of(fields, [](const std::string& field) { return field.starts_with("NVME_AEN="); });
    if (!from_target) interrupted_ = true;
    notify();
    if (from_target) read_notifications(controller);
  }

  const std::vector<std::string> devices_;
  const Descriptor events_;
  const std::pair<Descriptor, Descriptor> stop_;
  std::set<std::string> known_;
  std::atomic<bool> handling_ = false, interrupted_ = false;
  std::mutex mutex_;  // guards on_event_
  std::function<void()> on_event_;
};

Result<std::unique_ptr<EventWatch>> EventWatch::start(std::vector<std::string> devices,
                                                      std::function<void()> on_event) {
  Descriptor events(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_KOBJECT_UEVENT));
  sockaddr_nl address{};
  address.nl_family = AF_NETLINK;
  address.nl_groups = 1;  // the kernel's own events
  if (events.get() < 0 || bind(events.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
    return fail(ErrorCode::io, "Cannot listen for NVMe events", errno);
  HOLDFAST_TRY(auto stop, socket_pair());
  auto listener =
      std::make_shared<Listener>(std::move(devices), std::move(on_event), std::move(events), std::move(stop));
  std::thread([listener] { listener->run(); }).detach();
  return std::unique_ptr<EventWatch>(new EventWatch(std::move(listener)));
}

EventWatch::~EventWatch() {
  listener_->stop();
}

bool EventWatch::stayed_connected() const {
  return listener_->stayed_connected();
}

}  // namespace holdfast::nvme
