#include "exit_status.h"

#include <string.h>

#include "base/system/libc.h"

namespace holdfast::script {
namespace {

struct Meaning {
  int status;
  ErrorCode code;
  const char* text;
};

constexpr Meaning of_status[] = {
    {1, ErrorCode::not_found, "the service is dead, but its pid file exists"},
    {2, ErrorCode::not_found, "the service is dead, but its lock file exists"},
    {3, ErrorCode::not_found, "the service does not run"},
    {4, ErrorCode::io, "the state of the service is not known"},
};
constexpr Meaning of_action[] = {
    {1, ErrorCode::io, "generic error"},
    {2, ErrorCode::invalid_argument, "invalid arguments"},
    {3, ErrorCode::unsupported, "the action is not implemented"},
    {4, ErrorCode::permission, "insufficient privileges"},
    {5, ErrorCode::unsupported, "the program is not installed on this node"},
    {6, ErrorCode::invalid_argument, "the program is not configured"},
    {7, ErrorCode::io, "the program does not run"},
};

template <size_t size>
Meaning find(const Meaning (&meanings)[size], int status) {
  for (const auto& m : meanings)
    if (m.status == status) return m;
  return {status, ErrorCode::io, ""};
}

}  // namespace

Status judge(const std::string& script, const std::string& verb, bool is_status, bool is_stop,
             const program::ActionEnd& end) {
  if (end.status == 0 || (is_stop && end.status == 7)) return {};
  const Meaning meaning = is_status ? find(of_status, end.status) : find(of_action, end.status);
  std::string text = fmt::format("{} {} returned {}", script, verb, end.status);
  const char* signal = end.status > 128 ? signal_abbreviation(end.status - 128) : nullptr;
  if (*meaning.text != 0) text += std::string(", ") + meaning.text;
  if (signal != nullptr) text += fmt::format(", killed by signal {}", signal);
  if (!end.said.empty()) text += ": " + end.text();
  return fail(meaning.code, text);
}

}  // namespace holdfast::script
