#include "return_codes.h"

#include <string.h>

#include <algorithm>
#include <vector>

#include "base/system/libc.h"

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
    {126, ErrorCode::io, "a command cannot be executed", ""},
    {127, ErrorCode::io, "a command was not found", ""},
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

// Returns the Pacemaker command that the agent could not run, or an empty string.
std::string_view missing_pacemaker_command(const program::ActionEnd& end) {
  static constexpr std::string_view commands[] = {"attrd_updater", "cibadmin", "crm_attribute", "crm_master",
                                                  "crm_mon",       "crm_node", "crm_resource"};
  static constexpr std::string_view complaints[] = {"not found", "No such file", "find command",
                                                    "not connect", "Connection refused"};
  for (const auto& line : end.said) {
    const auto in_line = [&](std::string_view text) { return line.find(text) != std::string::npos; };
    const auto* command = std::ranges::find_if(commands, in_line);
    if (command != std::end(commands) && std::ranges::any_of(complaints, in_line)) return *command;
  }
  return {};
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
    const char* signal = end.status > 128 ? signal_abbreviation(end.status - 128) : nullptr;
    text = signal != nullptr ? fmt::format("killed by signal {}", signal)
                             : std::string("a status that OCF does not define");
  }
  const std::string_view missing = end.status == 7 ? "" : missing_pacemaker_command(end);
  if (!missing.empty() && (end.status == 127 || end.status == 5))
    return fail(meaning.code,
                fmt::format("{} needs Pacemaker, because its {} action calls {}", agent, action, missing), 0,
                "Use another agent, or run the service as a systemd-unit resource");
  text = fmt::format("{}: {} returned {}, {}", agent, action, end.status, text);
  if (const std::string why = reason(end); !why.empty()) text += ": " + why;
  if (!missing.empty()) text += fmt::format(". The agent calls {}, so it may need Pacemaker", missing);
  return fail(meaning.code, text, 0, meaning.hint);
}

}  // namespace holdfast::ocf
