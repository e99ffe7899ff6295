#include "units/execs.h"

#include <arpa/inet.h>
#include <linux/cn_proc.h>
#include <linux/connector.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "units/control_group.h"
#include "units/who.h"

namespace holdfast::units {
namespace {

// By their numbers: the scope of their names differs between the headers of kernels.
constexpr uint32_t event_answer = 0, event_exec = 2;
constexpr uint32_t payload_at = sizeof(nlmsghdr) + sizeof(cn_msg);

// Forks and exits, of threads too, are most of what the kernel has to tell.
bool hear_only_execs(int fd) {
  std::array<sock_filter, 5> program{{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, payload_at),
                                      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htonl(event_exec), 2, 0),
                                      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, event_answer, 1, 0),
                                      BPF_STMT(BPF_RET | BPF_K, 0), BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)}};
  const sock_fprog filter{program.size(), program.data()};
  return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0;
}

bool ask(int fd, proc_cn_mcast_op operation) {
  std::array<char, payload_at + sizeof operation> bytes{};
  const nlmsghdr head{.nlmsg_len = bytes.size(), .nlmsg_type = NLMSG_DONE};
  const cn_msg message{.id = {CN_IDX_PROC, CN_VAL_PROC}, .len = sizeof operation};
  memcpy(bytes.data(), &head, sizeof head);
  memcpy(bytes.data() + sizeof head, &message, sizeof message);
  memcpy(bytes.data() + payload_at, &operation, sizeof operation);
  return send(fd, bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size());
}

// None: errno says why.
std::optional<proc_event> next_event(int fd) {
  std::array<char, payload_at + sizeof(proc_event)> bytes{};
  if (recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT) < 0) return std::nullopt;
  proc_event event{};
  memcpy(&event, bytes.data() + payload_at, sizeof event);
  return event;
}

// The kernel answers within the call, or ignores the caller.
bool subscribe(int fd) {
  const sockaddr_nl own{.nl_family = AF_NETLINK, .nl_groups = CN_IDX_PROC};
  if (!hear_only_execs(fd) || bind(fd, reinterpret_cast<const sockaddr*>(&own), sizeof own) != 0 ||
      !ask(fd, PROC_CN_MCAST_LISTEN))
    return false;
  while (const auto event = next_event(fd))
    if (event->what == event_answer) return event->event_data.ack.err == 0;
  return false;
}

}  // namespace

class ExecWatch::Connector {
 public:
  Connector()
      : fd_(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_CONNECTOR)),
        stop_(eventfd(0, EFD_CLOEXEC)) {
    if (fd_ >= 0 && stop_ >= 0 && subscribe(fd_)) thread_ = std::thread([this] { run(); });
  }
  ~Connector() {
    if (hears()) {
      eventfd_write(stop_, 1);
      thread_.join();
      ask(fd_, PROC_CN_MCAST_IGNORE);
    }
    close(fd_);
    close(stop_);
  }
  Connector(const Connector&) = delete;
  Connector& operator=(const Connector&) = delete;

  bool hears() const { return thread_.joinable(); }
  void add(const ExecWatch* watch) {
    const std::lock_guard lock(mutex_);
    watches_.insert(watch);
  }
  void remove(const ExecWatch* watch) {
    const std::lock_guard lock(mutex_);
    watches_.erase(watch);
  }

 private:
  void run() {
    std::array<pollfd, 2> wake{{{stop_, POLLIN, 0}, {fd_, POLLIN, 0}}};
    while (poll(wake.data(), wake.size(), -1) < 0 || wake[0].revents == 0) {
      const auto event = next_event(fd_);
      if (!event && errno == ENOBUFS) tell(0);
      if (event && event->what == event_exec) tell(event->event_data.exec.process_tgid);
    }
  }

  void tell(pid_t pid) {
    const std::string group = pid == 0 ? "" : group_of(pid);
    const std::lock_guard lock(mutex_);
    for (const ExecWatch* watch : watches_)
      if (pid == 0 || lies_in(group, watch->group_)) watch->told_(pid);
  }

  const int fd_, stop_;
  std::mutex mutex_;
  std::set<const ExecWatch*> watches_;
  std::thread thread_;
};

std::unique_ptr<ExecWatch> ExecWatch::of(const std::string& group, Told told) {
  static std::mutex mutex;
  static std::weak_ptr<Connector> shared;
  const std::lock_guard lock(mutex);
  auto connector = shared.lock();
  if (!connector) shared = connector = std::make_shared<Connector>();
  if (!connector->hears()) return nullptr;
  return std::unique_ptr<ExecWatch>(new ExecWatch(std::move(connector), group, std::move(told)));
}

ExecWatch::ExecWatch(std::shared_ptr<Connector> connector, std::string group, Told told)
    : connector_(std::move(connector)), group_(std::move(group)), told_(std::move(told)) {
  connector_->add(this);
}

ExecWatch::~ExecWatch() {
  connector_->remove(this);
}

}  // namespace holdfast::units
