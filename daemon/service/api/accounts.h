// Accounts: who a local client is, by the names of its user and groups. A directory service takes its time
// with them, or hangs: threads of their own ask it, one piece at a time for each user.
#pragma once

#include <sys/socket.h>

#include <asio/io_context.hpp>
#include <functional>
#include <string>
#include <vector>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"

namespace holdfast {

struct Account {
  std::string user;
  std::vector<std::string> groups;
  bool administrator = false;  // root, and members of holdfast-admin
};

class Accounts {
 public:
  explicit Accounts(asio::io_context& io) : results_(io) {}
  ~Accounts() { results_.close(); }

  // `groups`: those that the process was in when it connected. root is known at once; of anybody else `found`
  // comes from the io_context.
  void look_up(const ucred& who, std::vector<gid_t> groups, std::function<void(Account)> found);

 private:
  LoopQueue results_;
  ThreadPool pool_{"accounts", {.threads = 4}};
};

}  // namespace holdfast
