#include "resources/common/process/orphans.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <set>
#include <utility>
#include <vector>

namespace holdfast::program {
namespace {

// The daemons that are known to be some resource's. Each check would read two files of each otherwise. A
// number is not given out again before its process was waited for.
class Adopted {
 public:
  void add(pid_t pid) {
    const std::lock_guard lock(mutex_);
    pids_.insert(pid);
  }
  void remove(pid_t pid) {
    const std::lock_guard lock(mutex_);
    pids_.erase(pid);
  }
  bool contains(pid_t pid) {
    const std::lock_guard lock(mutex_);
    return pids_.contains(pid);
  }

 private:
  std::mutex mutex_;
  std::set<pid_t> pids_;
};

Adopted& adopted() {
  static auto* all = new Adopted;  // threads may ask until the process has ended
  return *all;
}

}  // namespace

Orphans::Orphans(std::weak_ptr<const units::Outside> outside)
    : outside_(std::move(outside)),
      changed_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      stopped_(eventfd(0, EFD_CLOEXEC)) {}

Orphans::~Orphans() {
  for (auto [pid, fd] : known_) {
    adopted().remove(pid);
    close(fd);
  }
  close(changed_);
  close(stopped_);
}

size_t Orphans::tend(const ProcessTree& tree, pid_t direct) {
  std::lock_guard lock(mutex_);
  // Whom a subreaper adopts becomes a child of its first thread.
  const std::string self = std::to_string(getpid());
  std::ifstream children("/proc/self/task/" + self + "/children");
  const auto outside = outside_.lock();
  for (pid_t pid; children >> pid;) {
    if (pid == direct || adopted().contains(pid)) continue;
    if (!tree.control_group.contains(pid) && !(outside && outside->tracks(pid)) &&
        !has_environment(pid, tree.mark))
      continue;
    const int fd = static_cast<int>(syscall(__NR_pidfd_open, pid, 0));
    if (fd < 0) continue;
    known_[pid] = fd;
    adopted().add(pid);
    eventfd_write(changed_, 1);
  }
  for (auto it = known_.begin(); it != known_.end();) {
    if (waitpid(it->first, nullptr, WNOHANG) == 0) {
      ++it;
      continue;
    }
    adopted().remove(it->first);
    close(it->second);
    it = known_.erase(it);
    ended_ = true;
  }
  return known_.size();
}

bool Orphans::take_ended() {
  std::lock_guard lock(mutex_);
  return std::exchange(ended_, false);
}

bool Orphans::await() const {
  while (true) {
    std::vector<pollfd> fds = {{stopped_, POLLIN, 0}, {changed_, POLLIN, 0}};
    {
      std::lock_guard lock(mutex_);
      for (auto [pid, fd] : known_) fds.push_back({fd, POLLIN, 0});
    }
    if (poll(fds.data(), fds.size(), -1) < 0) continue;
    eventfd_t ignored;
    eventfd_read(changed_, &ignored);
    if (fds[0].revents != 0) return false;
    for (size_t i = 2; i < fds.size(); ++i)
      if (fds[i].revents != 0) return true;
  }
}

void Orphans::stop() {
  eventfd_write(stopped_, 1);
}

}  // namespace holdfast::program
