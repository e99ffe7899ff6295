#include "service/transport/link_watch.h"

#include <ifaddrs.h>
#include <linux/filter.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <asio/post.hpp>
#include <cstddef>
#include <cstring>
#include <utility>

namespace holdfast::transport {
namespace {

bool same_address(const sockaddr* have, const asio::ip::address& want) {
  if (have->sa_family == AF_INET && want.is_v4()) {
    auto in = reinterpret_cast<const sockaddr_in*>(have);
    // All of 127/8 is on the loopback interface, which lists only 127.0.0.1.
    if (want.is_loopback()) return (ntohl(in->sin_addr.s_addr) >> 24) == 127;
    return ntohl(in->sin_addr.s_addr) == want.to_v4().to_uint();
  }
  if (have->sa_family == AF_INET6 && want.is_v6()) {
    auto bytes = want.to_v6().to_bytes();
    return memcmp(&reinterpret_cast<const sockaddr_in6*>(have)->sin6_addr, bytes.data(), bytes.size()) == 0;
  }
  return false;
}

// Up: some interface holds the address, is up and has carrier.
bool is_up(const ifaddrs* list, const asio::ip::address& address) {
  for (auto entry = list; entry; entry = entry->ifa_next) {
    if (!entry->ifa_addr || !same_address(entry->ifa_addr, address)) continue;
    if ((entry->ifa_flags & IFF_UP) && (entry->ifa_flags & IFF_RUNNING)) return true;
  }
  return false;
}

bool is_one_of(const std::vector<asio::ip::address>& addresses, const nlmsghdr* message) {
  const auto* about = static_cast<const ifaddrmsg*>(NLMSG_DATA(message));
  size_t left = IFA_PAYLOAD(message);
  for (const rtattr* a = IFA_RTA(about); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
    if (a->rta_type != IFA_ADDRESS && a->rta_type != IFA_LOCAL) continue;
    sockaddr_storage held{};
    held.ss_family = about->ifa_family;
    const bool v4 = about->ifa_family == AF_INET;
    void* bytes = v4 ? static_cast<void*>(&reinterpret_cast<sockaddr_in*>(&held)->sin_addr)
                     : static_cast<void*>(&reinterpret_cast<sockaddr_in6*>(&held)->sin6_addr);
    memcpy(bytes, RTA_DATA(a), std::min<size_t>(RTA_PAYLOAD(a), v4 ? sizeof(in_addr) : sizeof(in6_addr)));
    for (const auto& address : addresses)
      if (same_address(reinterpret_cast<const sockaddr*>(&held), address)) return true;
  }
  return false;
}

// Resources renew their addresses all the time; those of the networks stay.
bool concerns(const std::vector<asio::ip::address>& addresses, const char* bytes, size_t size) {
  for (auto m = reinterpret_cast<const nlmsghdr*>(bytes); NLMSG_OK(m, size); m = NLMSG_NEXT(m, size)) {
    const bool about_address = m->nlmsg_type == RTM_NEWADDR || m->nlmsg_type == RTM_DELADDR;
    if (!about_address || is_one_of(addresses, m)) return true;
  }
  return false;
}

uint32_t last_word(const asio::ip::address_v6& address) {
  const auto bytes = address.to_bytes();
  return asio::ip::address_v4({bytes[12], bytes[13], bytes[14], bytes[15]}).to_uint();
}

// So that the kernel does not wake the heartbeats' thread for each of these renewals. It lets pass what is no
// new address, and those whose last four bytes are those of one of `addresses`. Where it is refused,
// concerns() alone does the job.
void hear_no_renewals(int fd, const std::vector<asio::ip::address>& addresses) {
  constexpr uint32_t family_at = NLMSG_HDRLEN, attributes_at = NLMSG_SPACE(sizeof(ifaddrmsg));
  constexpr auto find_attribute = static_cast<uint32_t>(SKF_AD_OFF + SKF_AD_NLATTR);
  constexpr sock_filter pass = BPF_STMT(BPF_RET | BPF_K, UINT32_MAX);
  std::vector<sock_filter> program{BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(nlmsghdr, nlmsg_type)),
                                   BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWADDR), 1, 0), pass};
  for (const auto& address : addresses) {
    if (address.is_loopback()) return;
    const bool v4 = address.is_v4();
    const auto last = v4 ? address.to_v4().to_uint() : last_word(address.to_v6());
    for (const uint32_t attribute : {IFA_LOCAL, IFA_ADDRESS})
      program.insert(
          program.end(),
          {BPF_STMT(BPF_LD | BPF_B | BPF_ABS, family_at),
           BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<uint32_t>(v4 ? AF_INET : AF_INET6), 0, 7),
           BPF_STMT(BPF_LD | BPF_IMM, attributes_at), BPF_STMT(BPF_LDX | BPF_IMM, attribute),
           BPF_STMT(BPF_LD | BPF_W | BPF_ABS, find_attribute), BPF_STMT(BPF_MISC | BPF_TAX, 0),
           BPF_STMT(BPF_LD | BPF_W | BPF_IND, NLA_HDRLEN + (v4 ? 0U : 12U)),
           BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, last, 0, 1), pass});
  }
  program.push_back(BPF_STMT(BPF_RET | BPF_K, 0));
  const sock_fprog filter{static_cast<uint16_t>(program.size()), program.data()};
  setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

}  // namespace

LinkWatch::LinkWatch(asio::io_context& io, std::vector<asio::ip::address> addresses, Changed changed)
    : io_(io),
      results_(io),
      netlink_(io),
      addresses_(std::move(addresses)),
      known_(addresses_.size(), -1),
      changed_(std::move(changed)) {}

void LinkWatch::start() {
  int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
  sockaddr_nl local{};
  local.nl_family = AF_NETLINK;
  local.nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
  if (fd >= 0 && bind(fd, reinterpret_cast<sockaddr*>(&local), sizeof local) == 0) {
    hear_no_renewals(fd, addresses_);
    asio::error_code error;
    netlink_.assign(fd, error);
    if (!error) wait();
  } else if (fd >= 0) {
    ::close(fd);
  }
  asio::post(io_, [self = shared_from_this()] { self->look(); });
}

void LinkWatch::wait() {
  netlink_.async_wait(asio::posix::stream_descriptor::wait_read,
                      [self = shared_from_this()](const asio::error_code& error) {
                        if (self->closed_ || error) return;
                        if (self->drain()) self->look();
                        if (!self->closed_) self->wait();
                      });
}

// Whether something may have changed. What exactly does not matter, nor whether messages were lost (ENOBUFS):
// look() reads the state itself.
bool LinkWatch::drain() {
  alignas(nlmsghdr) char bytes[16 << 10];
  bool concerned = false;
  for (int i = 0; i < 64; ++i) {
    const ssize_t size = recv(netlink_.native_handle(), bytes, sizeof bytes, MSG_DONTWAIT);
    if (size < 0 && errno != ENOBUFS) return concerned;
    concerned = concerned || size < 0 || concerns(addresses_, bytes, static_cast<size_t>(size));
  }
  return true;
}

// The kernel answers when no driver keeps the lock of its network.
void LinkWatch::look() {
  if (closed_) return;
  if (std::exchange(looking_, true)) {
    again_ = true;
    return;
  }
  lane_.post([addresses = addresses_, results = results_, weak = weak_from_this()] {
    std::vector<int> state;
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) == 0) {
      for (const auto& address : addresses) state.push_back(is_up(list, address) ? 1 : 0);
      freeifaddrs(list);
    }
    results.post([weak, state] {
      if (auto self = weak.lock()) self->learn(state);
    });
  });
}

void LinkWatch::learn(const std::vector<int>& state) {
  looking_ = false;
  for (size_t i = 0; i < state.size() && !closed_; ++i) {
    if (known_[i] == state[i]) continue;
    known_[i] = state[i];
    changed_(static_cast<int>(i), state[i] == 1);
  }
  if (std::exchange(again_, false)) look();
}

void LinkWatch::close() {
  closed_ = true;
  results_.close();
  asio::error_code ignored;
  netlink_.close(ignored);
}

}  // namespace holdfast::transport
