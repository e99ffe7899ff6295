// Receives the readiness message of one program. See sd_notify(3).
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <string>

#include "base/io/local_socket.h"
#include "resources/common/process/read_watch.h"

namespace holdfast::program {

// Keep it while the program runs, because some programs exit if a later message is refused.
class NotifySocket {
 public:
  // Any local process can send to the socket. Only root, `user` and the program's session are believed.
  static Result<std::unique_ptr<NotifySocket>> open(uid_t user);
  void set_session(pid_t session) { session_ = session; }

  // Returns "NOTIFY_SOCKET=@name".
  const std::string& environment_entry() const { return environment_entry_; }
  // Returns true once the program has sent READY=1, and false after the timeout.
  bool wait_until_ready(Duration timeout) const;

 private:
  explicit NotifySocket(uid_t user) : user_(user) {}
  void receive();

  const uid_t user_;
  std::atomic<pid_t> session_ = 0;
  std::string environment_entry_;
  Descriptor socket_, ready_;
  ReadWatch watch_;
};

}  // namespace holdfast::program
