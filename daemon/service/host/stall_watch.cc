#include "service/host/stall_watch.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <string_view>

#include "base/strings.h"
#include "base/time/clock.h"
#include "journal/journal.h"

namespace holdfast {
namespace {

constexpr Duration too_long = Duration::milliseconds(20);
constexpr Duration look_again = Duration::milliseconds(50);  // the file costs a microsecond
constexpr Duration count_again = Duration::milliseconds(1);  // most steps are shorter than the two calls
constexpr Duration stall_warning_interval = Duration::seconds(60);

thread_local StallWatch* watch = nullptr;

// How often it slept until something came: a lock, a disk, a page.
long sleeps() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

}  // namespace

StallWatch::StallWatch() : statistics_(open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC)) {
  watch = this;
  woke();
}
StallWatch::~StallWatch() {
  watch = nullptr;
  if (statistics_ >= 0) close(statistics_);
}

// "RUN WAITED SLICES", in nanoseconds.
Duration StallWatch::waited_for_processor() const {
  char text[128] = "";
  if (pread(statistics_, text, sizeof text - 1, 0) <= 0) return {};
  std::string_view fields = text;
  fields.remove_prefix(fields.find(' ') + 1);
  return Duration{to_number<int64_t>(fields.substr(0, fields.find(' '))).value_or(0)};
}

void StallWatch::begin(Instant now) {
  begun_ = counted_at_ = now;
  computed_ = read_clock(CLOCK_THREAD_CPUTIME_ID);
  sleeps_ = sleeps();
  if (now - looked_at_ < look_again) return;
  looked_at_ = now;
  waited_ = waited_for_processor();
}

void StallWatch::woke() {
  if (watch != nullptr) watch->begin(uptime_now());
}

void StallWatch::done(const char* what) {
  if (watch == nullptr) return;
  const Instant now = uptime_now();
  if (now - watch->begun_ > too_long) watch->judge(what, now - watch->begun_);
  watch->begun_ = now;
  if (now - watch->counted_at_ >= count_again) watch->begin(now);
}

void StallWatch::judge(const char* what, Duration took) {
  const Duration computing = read_clock(CLOCK_THREAD_CPUTIME_ID) - computed_;
  const Duration away = sleeps() == sleeps_ ? computing : took - (waited_for_processor() - waited_);
  if (away <= too_long) return;
  // An overloaded node stalls several times a second, and those warnings would bury the events of a failover.
  const Instant now = uptime_now();
  const bool is_warning = now >= quiet_until_ || away >= last_warned_ * 2;
  if (is_warning) {
    quiet_until_ = now + stall_warning_interval;
    last_warned_ = away;
  }
  log(is_warning ? Priority::warning : Priority::debug,
      fmt::format("The main thread of holdfastd stalled; heartbeats waited {} ms for: {} ({} ms of it "
                  "computing). If this repeats, check the CPU and memory load of this node",
                  away.ms(), what, computing.ms()));
}

}  // namespace holdfast

// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming): the linker's names
extern "C" int __real_epoll_wait(int fd, epoll_event* events, int count, int timeout_ms);
extern "C" int __wrap_epoll_wait(int fd, epoll_event* events, int count, int timeout_ms) {
  holdfast::StallWatch::done("handling sockets and timers");
  const int ready = __real_epoll_wait(fd, events, count, timeout_ms), error = errno;
  if (timeout_ms != 0) holdfast::StallWatch::woke();
  errno = error;
  return ready;
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)
