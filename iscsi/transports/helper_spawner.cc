#include "iscsi/transports/helper_spawner.h"

#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <future>
#include <mutex>

#include "base/process/child.h"
#include "base/process/process.h"
#include "base/system/libc.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "iscsi/transports/helper_messages.h"

namespace holdfast::scsi {
namespace {

constexpr int own_socket = 3;

struct Child {
  pid_t parent;
  int socket;

  void begin(const char* name) const {
    // The parent may die before this takes effect, so it is checked afterwards.
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent || dup2(socket, own_socket) < 0) _exit(1);
    prctl(PR_SET_NAME, name);
    close_descriptors_from(own_socket + 1);
  }
};

int run_helper(const Child& child) {
  child.begin("holdfast-scsi");
  reset_signals();
  if (send_descriptor(own_socket, 'h', open_pidfd(getpid()).get())) serve_helper(own_socket);
  _exit(0);
}

// If a helper cannot start, the requester finds its socket closed.
[[noreturn]] void run_spawner(const Child& self) {
  self.begin("holdfast-spawn");
  reset_signals();
  while (true) {
    pollfd order{own_socket, POLLIN, 0};
    if (poll(&order, 1, -1) < 0) continue;
    Descriptor socket;
    if (!receive_exactly(own_socket, 1, uptime_now(), &socket)) _exit(0);
    Child helper{self.parent, socket.get()};
    // CLONE_PARENT lets running helpers outlive the spawner.
    clone_child([&helper] { return run_helper(helper); }, CLONE_PARENT);
  }
}

class Spawner {
 public:
  static Spawner& shared() {
    static auto* one = new Spawner;  // Its thread runs until the process exits.
    return *one;
  }

  Status order(int socket) {
    const std::lock_guard lock(mutex_);
    if (orders_.get() >= 0 && send_descriptor(orders_.get(), 'o', socket)) return {};
    RETURN_IF_ERROR(start());
    return send_descriptor(orders_.get(), 'o', socket);
  }

  // The spawner still serves the pending requests.
  void dismiss() {
    const std::lock_guard lock(mutex_);
    orders_ = Descriptor();
    reap();
  }

  // Reaps only the children of this thread.
  void reap() {
    parent_.post([] {
      while (waitpid(-1, nullptr, WNOHANG | __WNOTHREAD) > 0) continue;
    });
  }

 private:
  Status start() {
    std::array<int, 2> ends{};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
      return fail(ErrorCode::internal, "Cannot create a socket", errno);
    orders_ = Descriptor(ends[0]);
    const Descriptor its(ends[1]);
    const auto forked = std::make_shared<std::promise<int>>();
    parent_.post([forked, child = Child{getpid(), its.get()}] {
      const pid_t pid = fork_child([&child]() -> int { run_spawner(child); });
      forked->set_value(pid < 0 ? errno : 0);
    });
    if (const int error = forked->get_future().get(); error != 0)
      return fail(ErrorCode::internal, "Cannot create a process", error);
    return {};
  }

  std::mutex mutex_;  // guards orders_
  Descriptor orders_;
  WorkerThread parent_{
      "scsi-helpers"};  // The parent of the spawner and all helpers, which die with this thread.
};

}  // namespace

Status order_helper(int socket) {
  return Spawner::shared().order(socket);
}

void replace_helper_spawner() {
  Spawner::shared().dismiss();
}

void kill_helper(const Descriptor& pidfd) {
  syscall(__NR_pidfd_send_signal, pidfd.get(), SIGKILL, nullptr, 0);
  Spawner::shared().reap();
}

}  // namespace holdfast::scsi
