#include "monitor/runtime/culprit.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "base/io/frame.h"
#include "base/text/utf8.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {
namespace {

constexpr size_t stack_bytes = 16 * 1024;

int socket_of_last_words = -1;
thread_local const std::string* marked = nullptr;

// A stack that overflowed cannot run the handler: each thread has another one for it.
struct HandlerStack {
  // Pages of its own, which take no memory until a crash.
  void* const memory = mmap(nullptr, stack_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  HandlerStack() {
    stack_t stack{};
    stack.ss_sp = memory;
    stack.ss_size = stack_bytes;
    if (memory != MAP_FAILED) sigaltstack(&stack, nullptr);
  }
  ~HandlerStack() {
    stack_t none{};
    none.ss_flags = SS_DISABLE;
    sigaltstack(&none, nullptr);
    if (memory != MAP_FAILED) munmap(memory, stack_bytes);
  }
};

// Only what may be called in a signal handler. The disposition is the default again, so the signal that is
// raised ends the process when the handler returns.
void on_crash(int signal) {
  if (marked != nullptr)
    (void)!send(socket_of_last_words, marked->data(), marked->size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  raise(signal);
}

std::string frame_of(const std::string& resource, const std::string& call) {
  FromMonitor message;
  message.mutable_faulting_plugin()->set_resource(to_utf8(resource));
  message.mutable_faulting_plugin()->set_call(call);
  return make_frame(message.SerializeAsString());
}

}  // namespace

CallMark::CallMark(const std::string& resource, const std::string& call) : frame_(frame_of(resource, call)) {
  static thread_local HandlerStack stack;
  marked = &frame_;
}

CallMark::~CallMark() {
  marked = nullptr;
}

void tell_culprits(int socket_fd) {
  socket_of_last_words = socket_fd;
  struct sigaction action {};
  action.sa_handler = on_crash;
  action.sa_flags = SA_ONSTACK | static_cast<int>(SA_RESETHAND);
  for (int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGSYS, SIGTRAP})
    sigaction(signal, &action, nullptr);
}

}  // namespace holdfast::monitor
