#include "resources/common/process/read_watch.h"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <mutex>
#include <set>
#include <span>

#include "base/threads/priority.h"
#include "base/threads/steady_condition.h"
#include "base/threads/thread_pool.h"

namespace holdfast::program {

class ReadWatch::Reader {
 public:
  static Reader& shared() {
    static auto* one = new Reader;  // its thread ends with the process
    return *one;
  }

  Status add(ReadWatch* watch) {
    const std::lock_guard lock(mutex_);
    if (events_ < 0) events_ = epoll_create1(EPOLL_CLOEXEC);
    epoll_event event{EPOLLIN, {.ptr = watch}};
    if (events_ < 0 || epoll_ctl(events_, EPOLL_CTL_ADD, watch->fd_, &event) != 0)
      return fail(ErrorCode::internal, "Cannot wait for the output of a program", errno);
    runs_ = runs_ || start_thread("output", false, [this] { run(); });
    if (!runs_) return fail(ErrorCode::internal, "Cannot start a thread for the output of programs");
    all_.insert(watch);
    return {};
  }

  void remove(ReadWatch* watch) {
    std::unique_lock lock(mutex_);
    forget(watch);
    done_.wait(lock, [&] { return reading_ != watch; });
  }

 private:
  Reader() { inherit_priority(mutex_); }

  void forget(ReadWatch* watch) {
    all_.erase(watch);
    epoll_ctl(events_, EPOLL_CTL_DEL, watch->fd_, nullptr);
  }

  [[noreturn]] void run() {
    std::array<epoll_event, 64> ready{};
    while (true) {
      const int count = epoll_wait(events_, ready.data(), ready.size(), -1);
      for (const epoll_event& event : std::span(ready.data(), static_cast<size_t>(std::max(count, 0)))) {
        auto* watch = static_cast<ReadWatch*>(event.data.ptr);
        std::unique_lock lock(mutex_);
        if (!all_.contains(watch)) continue;
        reading_ = watch;
        lock.unlock();
        const bool open = watch->read_();
        lock.lock();
        if (!open) forget(watch);
        reading_ = nullptr;
        done_.notify_all();
      }
    }
  }

  std::mutex mutex_;
  SteadyCondition done_;
  int events_ = -1;
  bool runs_ = false;
  std::set<ReadWatch*> all_;
  ReadWatch* reading_ = nullptr;
};

Status ReadWatch::start(int fd, std::function<bool()> read) {
  fd_ = fd;
  read_ = std::move(read);
  return Reader::shared().add(this);
}

void ReadWatch::stop() {
  if (fd_ >= 0) Reader::shared().remove(this);
  fd_ = -1;
}

}  // namespace holdfast::program
