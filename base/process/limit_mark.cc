#include "base/process/limit_mark.h"

#include <sys/resource.h>

#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <string>

#include "base/io/read_file.h"

namespace holdfast {
namespace {

// The two highest bits of a mark are 01, unlike those of an ordinary limit and of "unlimited".
constexpr uint64_t mark_bit = uint64_t{1} << 62;

// Without CAP_SYS_RESOURCE, prlimit() cannot read the limits of other users.
uint64_t limit_from_proc(pid_t pid) {
  constexpr std::string_view label = "Max file locks";
  for (const auto& line : read_lines("/proc/" + std::to_string(pid) + "/limits"))
    if (line.starts_with(label)) return strtoull(line.c_str() + label.size(), nullptr, 10);
  return 0;
}

}  // namespace

uint64_t limit_mark_for(std::string_view mark) {
  const std::string_view digits = mark.substr(mark.find('=') + 1);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number, 16);
  return error == std::errc() && end == digits.end() ? mark_bit | (number % mark_bit) : 0;
}

uint64_t limit_mark_of(pid_t pid) {
  rlimit limit{};
  if (prlimit(pid, RLIMIT_LOCKS, nullptr, &limit) != 0 && errno == EPERM)
    limit.rlim_cur = limit_from_proc(pid);
  return limit.rlim_cur / mark_bit == 1 ? limit.rlim_cur : 0;
}

bool set_limit_mark(pid_t pid, std::string_view mark) {
  rlimit limit{};
  if (prlimit(pid, RLIMIT_LOCKS, nullptr, &limit) != 0) return false;
  limit.rlim_cur = limit_mark_for(mark);
  return limit.rlim_cur != 0 && prlimit(pid, RLIMIT_LOCKS, &limit, nullptr) == 0;
}

}  // namespace holdfast
