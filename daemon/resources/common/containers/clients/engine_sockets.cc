#include "resources/common/containers/clients/engine_sockets.h"

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <mutex>

#include "base/time/clock.h"

namespace holdfast::units {
namespace {

constexpr uint32_t established = 1 << 1;

struct Question {
  nlmsghdr head{};
  unix_diag_req what{};
};

std::string name_in(const rtattr& attribute) {
  const auto* text = static_cast<const char*>(RTA_DATA(&attribute));
  return {text, strnlen(text, RTA_PAYLOAD(&attribute))};
}

using Clients = std::map<uint32_t, std::string>;

// Returns the inodes of the client sockets. The engine's end of a connection has the path and names its peer.
Clients engine_clients(const EngineSockets& engines) {
  Clients out;
  const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (fd < 0) return out;
  Question question;
  question.head = {sizeof question, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 1, 0};
  question.what.sdiag_family = AF_UNIX;
  question.what.udiag_states = established;
  question.what.udiag_show = UDIAG_SHOW_NAME | UDIAG_SHOW_PEER;
  std::vector<char> answer(8192);  // See netlink(7).
  for (bool more = send(fd, &question, sizeof question, 0) > 0; more;) {
    const ssize_t size = recv(fd, answer.data(), answer.size(), 0);
    auto left = static_cast<uint32_t>(std::max<ssize_t>(size, 0));
    more = left > 0;
    for (auto* message = reinterpret_cast<nlmsghdr*>(answer.data()); NLMSG_OK(message, left);
         message = NLMSG_NEXT(message, left)) {
      if (message->nlmsg_type != SOCK_DIAG_BY_FAMILY) {  // The end of the dump, or an error.
        more = false;
        break;
      }
      auto* about = static_cast<unix_diag_msg*>(NLMSG_DATA(message));
      auto rest = static_cast<int>(message->nlmsg_len - NLMSG_LENGTH(sizeof *about));
      std::string name;
      uint32_t peer = 0;
      for (auto* a = reinterpret_cast<rtattr*>(about + 1); RTA_OK(a, rest); a = RTA_NEXT(a, rest)) {
        if (a->rta_type == UNIX_DIAG_NAME) name = name_in(*a);
        if (a->rta_type == UNIX_DIAG_PEER) memcpy(&peer, RTA_DATA(a), sizeof peer);
      }
      if (const auto engine = engines.find(name); engine != engines.end() && peer != 0)
        out[peer] = engine->second;
    }
  }
  close(fd);
  return out;
}

// The result is cached, because the kernel lists all sockets, and all resources ask at the same time.
Clients recent_clients(const EngineSockets& engines, Duration age) {
  if (age.ns == 0) return engine_clients(engines);
  static struct Recent {
    std::mutex mutex;
    const EngineSockets* of = nullptr;
    Instant at;
    Clients clients;
  }* const recent = new Recent;  // Never freed, because threads may use it until exit.
  const std::lock_guard lock(recent->mutex);
  if (recent->of != &engines || uptime_now() - recent->at > age) {
    recent->of = &engines;
    recent->at = uptime_now();
    recent->clients = engine_clients(engines);
  }
  return recent->clients;
}

}  // namespace

const EngineSockets& usual_engine_sockets() {
  static const EngineSockets all = {{"/run/docker.sock", "Docker"},
                                    {"/var/run/docker.sock", "Docker"},
                                    {"/run/podman/podman.sock", "Podman"},
                                    {"/run/libvirt/libvirt-sock", "libvirt"},
                                    {"/run/libvirt/virtqemud-sock", "libvirt"}};
  return all;
}

std::map<pid_t, std::string> talk_to_engines(const std::vector<pid_t>& processes,
                                             const EngineSockets& engines, Duration age) {
  std::map<pid_t, std::string> out;
  const auto clients = processes.empty() ? Clients() : recent_clients(engines, age);
  if (clients.empty()) return out;
  for (const pid_t pid : processes) {
    std::error_code error;
    for (std::filesystem::directory_iterator file("/proc/" + std::to_string(pid) + "/fd", error), end;
         !error && file != end; file.increment(error)) {
      std::error_code gone;
      const std::string target = std::filesystem::read_symlink(file->path(), gone);
      if (gone || !target.starts_with("socket:[")) continue;
      if (const auto client = clients.find(static_cast<uint32_t>(std::stoul(target.substr(8))));
          client != clients.end())
        out[pid] = client->second;
    }
  }
  return out;
}

}  // namespace holdfast::units
