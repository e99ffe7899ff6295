// One thread refreshes all addresses of a monitor together, because waking a thread costs more than a
// refresh.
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

class AddressRefresher {
 public:
  struct News {
    bool links = false, routes = false, claims = false;
  };
  class Kept {
   public:
    virtual ~Kept() = default;
    // Does the work that is due, and returns the next deadline. It must not wait for another thread. If it
    // returns nothing, it is called again soon with the same events.
    virtual std::optional<Instant> keep(News news, Descriptor& kernel) = 0;

   private:
    friend class AddressRefresher;
    std::atomic<bool> woken_ = false;
    std::atomic<int> claims_fd_ = -1;
    News news_;  // Only the refresher's thread uses these two.
    Instant due_ = Instant::infinite();
  };

  // All concurrent users share one instance.
  static Result<std::shared_ptr<AddressRefresher>> shared();
  ~AddressRefresher();

  void add(Kept* kept);
  // No call to `kept` happens afterwards.
  void remove(Kept* kept);
  // These two never block. `claims` is a socket, possibly shared, that is watched until it is closed.
  void wake(Kept* kept);
  Status listen(Kept* kept, int claims);

 private:
  AddressRefresher() = default;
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
