#include "fs-hooks/dismount/hidden.h"

#include <dirent.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>
#include <string>

#include "base/io/local_socket.h"
#include "fs-hooks/mounts/mounts.h"
#include "fs-hooks/mounts/place.h"

namespace holdfast::fs {
namespace {

constexpr int descriptors_max = 253;  // SCM_MAX_FD: so many in one message

// A copy of another process's descriptor; -1 when it is gone.
int copy_descriptor(pid_t pid, int fd) {
  const auto process = static_cast<int>(syscall(__NR_pidfd_open, pid, 0));
  if (process < 0) return -1;
  const auto copy = static_cast<int>(syscall(__NR_pidfd_getfd, process, fd, 0));
  close(process);
  return copy;
}

// Reads what is under way without taking it out: the kernel gives copies of the descriptors. Only the first
// message that has some is seen; the others come into view when that one has ended.
bool carries(int socket, const Place& place) {
  std::vector<char> data(1 << 16);
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int) * descriptors_max)];
  iovec part{data.data(), data.size()};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  if (recvmsg(socket, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) return false;
  bool found = false;
  for (cmsghdr* c = CMSG_FIRSTHDR(&message); c != nullptr; c = CMSG_NXTHDR(&message, c)) {
    if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS) continue;
    for (size_t at = 0; at + sizeof(int) <= c->cmsg_len - CMSG_LEN(0); at += sizeof(int)) {
      int fd = -1;
      memcpy(&fd, CMSG_DATA(c) + at, sizeof fd);
      found |= place.has(fd);
      close(fd);
    }
  }
  return found;
}

// A Unix socket that is bound to a name keeps the file system of that name busy.
bool is_bound_on(pid_t pid, const std::string& process, int fd, const Place& place) {
  char protocol[32] = "";
  const std::string link = process + "/fd/" + std::to_string(fd);
  if (getxattr(link.c_str(), "system.sockprotoname", protocol, sizeof protocol) < 0 ||
      strncmp(protocol, "UNIX", 4) != 0)
    return false;
  constexpr unsigned long open_bound_file = SIOCPROTOPRIVATE;  // SIOCUNIXFILE; linux/un.h clashes with libc
  const Descriptor socket(copy_descriptor(pid, fd));
  const Descriptor file(ioctl(socket.get(), open_bound_file));
  return file.get() >= 0 && place.has(file.get());
}

enum class Found { no, perhaps, yes };

// After "UserFiles: N" come lines like "    0: /path/of/file", "    0: file" or "    0: <none>".
Found registered(std::istream& info, const Place& place) {
  Found found = Found::no;
  bool files = false;
  for (std::string line; std::getline(info, line);) {
    if (line.starts_with("User")) files = line.starts_with("UserFiles");
    const size_t colon = line.find(": ");
    if (!files || !line.starts_with(" ") || colon == std::string::npos) continue;
    const std::string name = unescape(line.substr(colon + 2));
    if (name == "<none>") continue;
    if (!name.starts_with("/"))
      found = Found::perhaps;
    else if (place.has(name))
      return Found::yes;
  }
  return found;
}

Found look_into(pid_t pid, const std::string& process, int fd, const std::string& what, const Place& place) {
  const bool socket = what.starts_with("socket:"), ring = what == "anon_inode:[io_uring]";
  if (!socket && !ring) return Found::no;
  std::ifstream info(process + "/fdinfo/" + std::to_string(fd));
  if (ring) return registered(info, place);
  unsigned under_way = 0;
  for (std::string line; under_way == 0 && std::getline(info, line);)
    sscanf(line.c_str(), "scm_fds: %u", &under_way);
  if (under_way == 0) return Found::no;
  const int copy = copy_descriptor(pid, fd);
  if (copy < 0) return Found::no;
  const bool found = carries(copy, place);
  close(copy);
  return found ? Found::yes : Found::no;
}

}  // namespace

std::vector<Holder> find_hidden_holders(dev_t device) {
  const Place place(device);
  std::vector<Holder> out;
  for (pid_t pid : all_processes()) {
    const std::string process = "/proc/" + std::to_string(pid);
    std::unique_ptr<DIR, int (*)(DIR*)> descriptors(opendir((process + "/fd").c_str()), closedir);
    Found found = Found::no;
    const char* how = "";
    while (const dirent* entry = descriptors ? readdir(descriptors.get()) : nullptr) {
      char target[64] = "";
      if (readlinkat(dirfd(descriptors.get()), entry->d_name, target, sizeof target - 1) <= 0) continue;
      const int fd = atoi(entry->d_name);
      const bool bound = strncmp(target, "socket:", 7) == 0 && is_bound_on(pid, process, fd, place);
      const Found now = bound ? Found::yes : look_into(pid, process, fd, target, place);
      if (now <= found) continue;
      found = now;
      how = bound              ? "bound socket"
            : target[0] == 'a' ? "file registered with io_uring"
                               : "descriptor in a socket";
    }
    if (found != Found::no)
      if (auto holder = describe_holder(pid, how)) {
        if (found == Found::perhaps) {
          holder->how = "perhaps a " + holder->how;
          holder->untouchable = true;
        }
        out.push_back(std::move(*holder));
      }
  }
  return out;
}

}  // namespace holdfast::fs
