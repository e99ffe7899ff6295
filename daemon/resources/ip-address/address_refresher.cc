#include "address_refresher.h"

#include <pthread.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>

#include "base/threads/priority.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"

namespace holdfast::ip {
namespace {

constexpr Duration busy_for = Duration::milliseconds(5), slice = Duration::milliseconds(1);

Status watch(int events, int fd, uint32_t how) {
  epoll_event event{EPOLLIN | how, {.fd = fd}};
  if (fd >= 0 && (epoll_ctl(events, EPOLL_CTL_ADD, fd, &event) == 0 || errno == EEXIST)) return {};
  return fail(ErrorCode::io, "Cannot watch the network interfaces for changes", errno,
              "Check the limit of open files with: systemctl show -P LimitNOFILE holdfastd");
}

}  // namespace

Result<std::shared_ptr<AddressRefresher>> AddressRefresher::shared() {
  static std::mutex mutex;
  static std::weak_ptr<AddressRefresher> one;
  const std::lock_guard lock(mutex);
  if (auto keeper = one.lock()) return keeper;
  std::shared_ptr<AddressRefresher> keeper(new AddressRefresher);
  RETURN_IF_ERROR(keeper->start());
  one = keeper;
  return keeper;
}

Status AddressRefresher::start() {
  inherit_priority(mutex_);
  events_ = Descriptor(epoll_create1(EPOLL_CLOEXEC));
  wake_ = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  RETURN_IF_ERROR(watch(events_.get(), wake_.get(), 0));
  HOLDFAST_TRY(links_, netaddr::Watcher::open(netaddr::Watcher::Of::links));
  HOLDFAST_TRY(routes_, netaddr::Watcher::open(
                            netaddr::Watcher::Of::routes));  // Route changes are handled at the next refresh.
  RETURN_IF_ERROR(watch(events_.get(), links_->fd(), 0));
  thread_ = std::thread([this] { run(); });
  return {};
}

AddressRefresher::~AddressRefresher() {
  if (!thread_.joinable()) return;
  stopping_ = true;
  eventfd_write(wake_.get(), 1);
  thread_.join();
}

void AddressRefresher::add(Kept* kept) {
  const std::lock_guard lock(mutex_);
  all_.insert(kept);
}

void AddressRefresher::remove(Kept* kept) {
  const std::lock_guard lock(mutex_);
  all_.erase(kept);
}

void AddressRefresher::wake(Kept* kept) {
  kept->woken_ = true;
  eventfd_write(wake_.get(), 1);
}

Status AddressRefresher::listen(Kept* kept, int claims) {
  kept->claims_fd_ = claims;
  return watch(events_.get(), claims, EPOLLET);
}

void AddressRefresher::run() {
  pthread_setname_np(pthread_self(), "addresses");
  // With hundreds of addresses, the thread needs priority on a busy machine.
  make_real_time();
  Descriptor kernel;
  std::array<epoll_event, 64> ready{};
  for (Instant next = Instant::infinite(); !stopping_;) {
    const int64_t wait_ms = std::clamp<int64_t>((next - uptime_now()).ms() + 1, 0, INT32_MAX);
    const int count = epoll_wait(events_.get(), ready.data(), ready.size(), static_cast<int>(wait_ms));
    eventfd_t ignored = 0;
    eventfd_read(wake_.get(), &ignored);
    const std::lock_guard lock(mutex_);
    for (const epoll_event& event : std::span(ready.data(), static_cast<size_t>(std::max(count, 0))))
      if (event.data.fd != wake_.get())
        for (Kept* kept : all_) kept->news_.claims |= kept->claims_fd_ == event.data.fd;
    next = keep_all(kernel);
  }
}

Instant AddressRefresher::keep_all(Descriptor& kernel) {
  const bool links = links_->drain(), routes = routes_->drain();
  const Instant now = uptime_now();
  Instant next = Instant::infinite(), yield_at = now + slice;
  for (Kept* kept : all_) {
    News& news = kept->news_;
    news.links = news.links || links;
    news.routes = news.routes || routes;
    if (kept->woken_.exchange(false) || news.links || news.claims || now >= kept->due_) {
      const auto due = kept->keep(news, kernel);
      if (due) news = {};
      kept->due_ = due.value_or(now + busy_for);
      if (const Instant done = uptime_now(); done >= yield_at) {
        sched_yield();  // the monitor's main loop has the same priority
        yield_at = done + slice;
      }
    }
    next = std::min(next, kept->due_);
  }
  return next;
}

}  // namespace holdfast::ip
