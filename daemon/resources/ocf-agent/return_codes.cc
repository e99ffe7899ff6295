#include "return_codes.h"

#include <string.h>

#include <vector>

namespace holdfast::ocf {
namespace {

struct Meaning {
  int status;
  ErrorCode code;
  const char* text;
  const char* hint;
};

constexpr Meaning meanings[] = {
    {1, ErrorCode::io, "it failed", ""},
    {2, ErrorCode::invalid_argument, "it does not accept its parameters", "see Parameters of the resource"},
    {3, ErrorCode::unsupported, "it has no such action", ""},
    {4, ErrorCode::permission, "it was not permitted to do what it wanted", ""},
    {5, ErrorCode::unsupported, "something that it needs is not installed on this node",
     "install it, or take this node out of PossibleOwners"},
    {6, ErrorCode::invalid_argument, "the service is not configured properly", ""},
    {7, ErrorCode::not_found, "the service does not run", ""},
    {8, ErrorCode::io, "the service runs in the promoted role",
     "only agents without promotion are supported"},
    {9, ErrorCode::io, "the service failed in the promoted role",
     "only agents without promotion are supported"},
    {191, ErrorCode::io, "the service runs in the promoted role, degraded",
     "only agents without promotion are supported"},
};
constexpr int degraded = 190;  // it runs, but may fail soon

constexpr std::string_view reason_prefix = "ocf-exit-reason:";

// What the agent itself gives as the reason, else its last words.
std::string reason(const program::ActionEnd& end) {
  std::string given;
  for (const auto& line : end.said)
    if (line.starts_with(reason_prefix)) append_item(given, "; ", line.substr(reason_prefix.size()));
  return given.empty() ? end.text() : given;
}

}  // namespace

Status judge(const std::string& agent, const std::string& action, const program::ActionEnd& end) {
  const bool stopped = action == "stop" && end.status == 7;
  if (end.status == 0 || stopped || (action == "monitor" && end.status == degraded)) return {};
  Meaning meaning{end.status, ErrorCode::io, "", ""};
  std::string text;
  for (const auto& m : meanings)
    if (m.status == end.status) meaning = m, text = m.text;
  if (text.empty()) {
    const char* signal = end.status > 128 ? sigabbrev_np(end.status - 128) : nullptr;
    text = signal != nullptr ? std::string("it was killed by signal ") + signal
                             : std::string("a status that OCF does not define");
  }
  text = agent + ": " + action + " returned " + std::to_string(end.status) + ", " + text;
  if (const std::string why = reason(end); !why.empty()) text += ": " + why;
  return fail(meaning.code, text, 0, meaning.hint);
}

}  // namespace holdfast::ocf
