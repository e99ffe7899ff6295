// Keeper: one thread for what all addresses of a monitor need from time to time. To wake a thread costs more
// than to refresh an address, so they are refreshed together.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "base/io/local_socket.h"
#include "netaddr/netlink.h"

namespace holdfast::ip {

class Keeper {
 public:
  struct News {
    bool links = false, routes = false, claims = false;
  };
  class Kept {
   public:
    virtual ~Kept() = default;
    // Does what is due, and returns when it is next. It waits for no other thread: nothing says that it is
    // busy, and it gets the same news again in a moment.
    virtual std::optional<Instant> keep(News news, Descriptor& kernel) = 0;

   private:
    friend class Keeper;
    std::atomic<bool> woken_ = false;
    std::atomic<int> claims_fd_ = -1;
    News news_;  // the keeper's thread has these two
    Instant due_ = Instant::infinite();
  };

  // The same for all that have one at the same time.
  static Result<std::shared_ptr<Keeper>> shared();
  ~Keeper();

  void add(Kept* kept);
  // It is not called any more after that.
  void remove(Kept* kept);
  // These two wait for nothing. `claims`: a socket of which it gets news, until that is closed; others may
  // have the same.
  void wake(Kept* kept);
  Status listen(Kept* kept, int claims);

 private:
  Keeper() = default;
  Status start();
  void run();
  Instant keep_all(Descriptor& kernel);

  Descriptor events_, wake_;
  std::unique_ptr<netaddr::Watcher> links_, routes_;
  std::atomic<bool> stopping_ = false;
  std::mutex mutex_;  // guards all_
  std::set<Kept*> all_;
  std::thread thread_;
};

}  // namespace holdfast::ip
