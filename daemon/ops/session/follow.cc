#include "ops/session/follow.h"
#include "base/process/process.h"

#include <cerrno>
#include <utility>

namespace holdfast::ops {
namespace {

constexpr size_t line_bytes_max = 64 << 10;  // Longer lines are split.

}  // namespace

ProgramEnd run_to(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(std::string_view)>& take, const std::string& input) {
  const auto outcome = run_program(argv, limit, {}, {.input = input, .on_output = take});
  if (outcome) return {outcome->exit_code};
  if (outcome.error().code == ErrorCode::timeout) return {137, true};
  return {outcome.error().code == ErrorCode::not_found ? 127 : 126};
}

ProgramEnd follow(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(const std::string& line)>& tell) {
  std::string begun;  // The incomplete last line.
  const ProgramEnd result = run_to(argv, limit, [&](std::string_view part) {
    begun.append(part);
    size_t start = 0;
    for (size_t end; (end = begun.find('\n', start)) != std::string::npos; start = end + 1)
      tell(begun.substr(start, end - start));
    begun.erase(0, start);
    if (begun.size() >= line_bytes_max) tell(std::exchange(begun, {}));
  });
  if (!begun.empty()) tell(begun);
  return result;
}

}  // namespace holdfast::ops
