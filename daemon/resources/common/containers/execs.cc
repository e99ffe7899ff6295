#include "resources/common/containers/execs.h"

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
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "base/io/local_socket.h"
#include "base/threads/steady_condition.h"
#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/containers/new_processes.h"
#include "resources/common/containers/who.h"

namespace holdfast::units {
namespace {

// `systemd-run` finishes within a few milliseconds.
constexpr Duration look_often = Duration::milliseconds(5), look_seldom = Duration::milliseconds(250);

// The scope of these names differs between kernel headers, so numbers are used.
constexpr uint32_t event_answer = 0, event_exec = 2;
constexpr uint32_t payload_at = sizeof(nlmsghdr) + sizeof(cn_msg);

// Filters out forks and exits, which are most of the events.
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

// Sets errno if it returns nothing.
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

class ExecWatch::Listener {
 public:
  static std::shared_ptr<Listener> shared() {
    static std::mutex mutex;
    static std::weak_ptr<Listener> one;
    const std::lock_guard lock(mutex);
    auto listener = one.lock();
    if (!listener) one = listener = std::make_shared<Listener>();
    return listener;
  }

  Listener() {
    if (connector_.get() >= 0 && stop_.get() >= 0 && subscribe(connector_.get()))
      thread_ = std::thread([this] { listen(); });
    else
      thread_ = std::thread([this, new_processes = NewProcesses()]() mutable { look(new_processes); });
  }
  ~Listener() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    changed_.notify_one();
    eventfd_write(stop_.get(), 1);
    thread_.join();
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  void add(const ExecWatch* watch) {
    const std::lock_guard lock(mutex_);
    watches_[watch->group_].insert(watch);
    if (watch->group_.empty()) return;
    if (pause() == look_seldom) changed_.notify_one();
    young_until_ = uptime_now() + young;
  }
  void remove(const ExecWatch* watch) {
    const std::lock_guard lock(mutex_);
    auto& same_group = watches_[watch->group_];
    same_group.erase(watch);
    if (same_group.empty()) watches_.erase(watch->group_);
  }

 private:
  void listen() {
    std::array<pollfd, 2> wake{{{stop_.get(), POLLIN, 0}, {connector_.get(), POLLIN, 0}}};
    while (poll(wake.data(), wake.size(), -1) < 0 || wake[0].revents == 0) {
      const auto event = next_event(connector_.get());
      if (!event && errno == ENOBUFS) tell({});
      if (!event || event->what != event_exec) continue;
      if (const auto process = read_process(event->event_data.exec.process_tgid)) tell(*process);
    }
    ask(connector_.get(), PROC_CN_MCAST_IGNORE);
  }

  void look(NewProcesses& new_processes) {
    while (rest())
      for (const auto& process : new_processes.changed(uptime_now())) tell(process);
  }
  // Returns false when the thread must exit.
  bool rest() {
    std::unique_lock lock(mutex_);
    if (!stopping_) changed_.wait_for(lock, pause());
    return !stopping_;
  }
  Duration pause() const { return uptime_now() < young_until_ ? look_often : look_seldom; }

  void tell(const ProcessInfo& process) {
    const std::string group = process.pid == 0 ? "" : group_of(process.pid);
    const std::lock_guard lock(mutex_);
    const auto send_to_all = [&](const auto& of_group) {
      for (const ExecWatch* watch : of_group.second) watch->told_(process);
    };
    if (process.pid == 0) return (void)std::for_each(watches_.begin(), watches_.end(), send_to_all);
    // Visit the group and each ancestor. The last path is "", which stands for the machine.
    for (std::string_view above = group;; above = above.substr(0, above.rfind('/'))) {
      if (const auto found = watches_.find(above); found != watches_.end()) send_to_all(*found);
      if (!above.starts_with('/')) return;
    }
  }

  std::mutex mutex_;                                                        // guards the next three
  std::map<std::string, std::set<const ExecWatch*>, std::less<>> watches_;  // by group
  Instant young_until_;
  bool stopping_ = false;
  SteadyCondition changed_;

  const Descriptor connector_{socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_CONNECTOR)};
  const Descriptor stop_{eventfd(0, EFD_CLOEXEC)};
  std::thread thread_;
};

ExecWatch::ExecWatch(std::string group, Told told)
    : listener_(Listener::shared()), group_(std::move(group)), told_(std::move(told)) {
  listener_->add(this);
}

ExecWatch::~ExecWatch() {
  listener_->remove(this);
}

}  // namespace holdfast::units
