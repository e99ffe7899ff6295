#include "resources/common/process/output.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <utility>

#include "base/text/counted.h"
#include "base/time/clock.h"

namespace holdfast::program {
namespace {

constexpr size_t lines_kept = 8;
constexpr int chunks_max = 64;
constexpr Duration catch_up_max = Duration::milliseconds(100);
// What a program says passes through the service, and shares a place in the journal with what the cluster
// does.
constexpr Duration told_period = Duration::seconds(10);
constexpr int told_max = 1000;

std::string missing(uint64_t lines) {
  return fmt::format("Dropped {} of output, because the program wrote more than {} in {} s",
                     counted(lines, "line"), told_max, told_period.ms() / 1000);
}

}  // namespace

Result<std::unique_ptr<Output>> Output::make(std::function<void(std::string)> line, size_t line_max) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0)
    return fail(ErrorCode::internal, "Cannot create a pipe for the output of a program", errno);
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  std::unique_ptr<Output> made(new Output(ends[0], ends[1], std::move(line), line_max));
  RETURN_IF_ERROR(
      made->watch_.start(ends[0], [self = made.get()] { return self->read_some() != Read::end; }));
  return made;
}

Output::Output(int read_end, int write_end, std::function<void(std::string)> line, size_t line_max)
    : read_end_(read_end), write_end_(write_end), line_(std::move(line)), line_max_(line_max) {}

Output::~Output() {
  close_write_end();
  watch_.stop();
  for (int chunk = 0; chunk < chunks_max && read_some() == Read::some;) ++chunk;  // who babbles never ends
  if (dropped_ > 0) line_(missing(dropped_));
  if (!unfinished_.empty() && line_) line_(unfinished_);
  close(read_end_);
}

void Output::close_write_end() {
  if (write_end_ >= 0) close(std::exchange(write_end_, -1));
}

Output::Read Output::read_some() {
  std::vector<std::string> whole;
  Read got = Read::some;
  {
    std::lock_guard lock(mutex_);
    char chunk[4096];
    const ssize_t n = read(read_end_, chunk, sizeof chunk);
    if (n <= 0) got = n == 0 ? Read::end : Read::nothing;
    for (ssize_t i = 0; i < n; ++i) {
      if (chunk[i] != '\n') unfinished_ += chunk[i];
      if (chunk[i] != '\n' && unfinished_.size() < line_max_) continue;
      if (!unfinished_.empty()) last_.push_back(unfinished_);
      if (last_.size() > lines_kept) last_.pop_front();
      whole.push_back(std::exchange(unfinished_, {}));
    }
  }
  if (line_)
    for (auto& text : whole) tell(std::move(text));
  return got;
}

void Output::tell(std::string text) {
  const Instant now = uptime_now();
  if (now >= period_ + told_period) {
    period_ = now;
    told_ = 0;
    if (dropped_ > 0) line_(missing(std::exchange(dropped_, 0)));
  }
  if (++told_ <= told_max)
    line_(std::move(text));
  else
    ++dropped_;
}

std::vector<std::string> Output::last_lines() {
  int waiting = 0;
  for (Instant until = uptime_now() + catch_up_max;
       ioctl(read_end_, FIONREAD, &waiting) == 0 && waiting > 0 && uptime_now() < until;)
    usleep(200);
  std::lock_guard lock(mutex_);
  std::vector<std::string> out(last_.begin(), last_.end());
  if (!unfinished_.empty()) out.push_back(unfinished_);
  return out;
}

void Output::forget_lines() {
  std::lock_guard lock(mutex_);
  last_.clear();
}

}  // namespace holdfast::program
