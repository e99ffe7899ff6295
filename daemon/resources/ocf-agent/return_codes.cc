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
    {1, ErrorCode::io, "generic error", ""},
    {2, ErrorCode::invalid_argument, "invalid parameters", "Check the Parameters of the resource"},
    {3, ErrorCode::unsupported, "the action is not implemented", ""},
    {4, ErrorCode::permission, "insufficient privileges", ""},
    {5, ErrorCode::unsupported, "a required component is not installed on this node",
     "Install the component, or remove this node from PossibleOwners"},
    {6, ErrorCode::invalid_argument, "the service is not configured properly", ""},
    {7, ErrorCode::not_found, "the service does not run", ""},
    {8, ErrorCode::io, "the service runs in the promoted role", "Use an agent without promotion"},
    {9, ErrorCode::io, "the service failed in the promoted role", "Use an agent without promotion"},
    {191, ErrorCode::io, "the service runs in the promoted role, degraded", "Use an agent without promotion"},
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
    text = signal != nullptr ? fmt::format("killed by signal {}", signal)
                             : std::string("a status that OCF does not define");
  }
  text = fmt::format("{}: {} returned {}, {}", agent, action, end.status, text);
  if (const std::string why = reason(end); !why.empty()) text += ": " + why;
  return fail(meaning.code, text, 0, meaning.hint);
}

}  // namespace holdfast::ocf
