#include "model/codes/released_text.h"
#include <cstdlib>
#include "base/strings.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

bool mentions(const std::string& text, const char* words) {
  return text.find(words) != std::string::npos;
}

std::string name_after(const std::string& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return {};
  return text.substr(prefix.size(), text.find('\'', prefix.size()) - prefix.size());
}

const char* warning_code(const std::string& text) {
  if (text.starts_with("only one node")) return warning::single_node;
  if (!text.starts_with("node '")) return warning::unknown;
  if (text.ends_with("' is down")) return warning::node_down;
  if (mentions(text, "' is down: ")) return warning::node_stopped;
  if (mentions(text, "' is being drained")) return warning::node_draining;
  if (mentions(text, "' is in maintenance")) return warning::node_maintenance;
  return mentions(text, "' is leaving the cluster") ? warning::node_leaving : warning::unknown;
}

// Before 0.5.0, a warning about several groups names none of them in a field.
void add_disconnected_groups(const api::Status& status, api::Warning* warning) {
  for (const auto& node : status.nodes())
    for (const auto& check : node.connectivity_problems())
      if (warning->text().ends_with(fmt::format("{}. {}", check.why(), warning->next())))
        warning->mutable_groups()->MergeFrom(check.groups());
}

}  // namespace

std::vector<api::Warning> warnings_of(const api::Status& status) {
  std::vector<api::Warning> out(status.warning_details().begin(), status.warning_details().end());
  for (auto& found : out)
    if (found.code() == warning::connectivity_lost && found.group().empty() && found.groups().empty())
      add_disconnected_groups(status, &found);
  if (!out.empty()) return out;
  for (const auto& text : status.warnings()) {
    api::Warning& warning = out.emplace_back();
    warning.set_code(warning_code(text));
    warning.set_text(text);
    warning.set_node(name_after(text, "node '"));
    warning.set_group(name_after(text, "group '"));
    warning.set_resource(name_after(text, "resource '"));
  }
  return out;
}

std::string owner_cause_of(const api::GroupStatus& group) {
  if (!group.owner_cause().empty() || group.owner().empty()) return group.owner_cause();
  const std::string& reason = group.reason();
  if (reason.starts_with("node '" + name_after(reason, "node '") + "' left") ||
      reason.starts_with("its node was evicted"))
    return owner_cause::node;
  return mentions(reason, "failed") ? owner_cause::resource : owner_cause::planned;
}

Protection protection_of(const api::NodeStatus& node) {
  Protection codes(node.protection_codes().begin(), node.protection_codes().end());
  const std::string& text = node.protection();
  // A node that was downgraded has replaced the text, but not the codes.
  if (text.empty() || (!codes.empty() && released_protection_text(codes) == text)) return codes;
  codes = {protection::reservations};
  if (mentions(text, "write gate")) codes.insert(protection::write_gate);
  if (mentions(text, "watchdog"))
    codes.insert(mentions(text, "watchdog missing") ? protection::watchdog_missing : protection::watchdog);
  if (mentions(text, "cannot be disarmed")) codes.insert(protection::watchdog_stays_armed);
  return codes;
}

bool is_evicted(const api::Status& status) {
  return status.evicted() || mentions(status.phase_reason(), "this node was evicted");
}

// Plug-ins of 0.3.0 name the half only in a warning.
std::string only_copy_of(const std::vector<std::string>& published) {
  constexpr std::string_view before = "The mirror is degraded: only '";
  const std::string text = published_value(published, published_name::warning);
  if (!text.starts_with(before)) return published_value(published, published_name::only_copy);
  return text.substr(before.size(), text.find("' has all data") - before.size());
}

std::string released_subject(const std::string& why) {
  constexpr std::string_view prefix = "resource '";
  return why.starts_with(prefix) ? why.substr(prefix.size(), why.find("': ") - prefix.size()) : "";
}

uint64_t released_gap_start(const std::string& cause) {
  for (const auto& word : split(cause, ' '))
    if (const auto number = to_number<uint64_t>(word)) return *number;
  return 1;
}

bool released_capture_rejects(const std::string& problem, const std::string& path) {
  return problem.find("Cannot checkpoint " + path + ": ") != std::string::npos;
}

std::string released_protection_text(const Protection& codes) {
  if (codes.empty()) return {};
  std::string text = "reservations and leases, ";
  if (codes.contains(protection::module_outdated))
    text += "write gate and last gasp by an outdated kernel module, forced close through ptrace";
  else
    text += codes.contains(protection::write_gate) ? "write gate, forced close and last gasp by the kernel"
                                                   : "forced close through ptrace";
  if (codes.contains(protection::watchdog_missing)) return text + ", watchdog missing";
  if (codes.contains(protection::watchdog_stays_armed)) return text + ", watchdog cannot be disarmed";
  return codes.contains(protection::watchdog) ? text + ", watchdog configured" : text;
}

// "n1 was not heard for 1000 ms"
Silence released_silence(const std::string& regroup_cause) {
  constexpr std::string_view words = " not heard for ";
  const size_t at = regroup_cause.find(words);
  if (at == std::string::npos) return {};
  return {regroup_cause.substr(0, regroup_cause.rfind(' ', at - 1)),
          strtoll(regroup_cause.c_str() + at + words.size(), nullptr, 10)};
}

// Further parentheses may belong to a name, and half a command must not pass for a whole command.
std::pair<std::string, std::string> split_hint(const std::string& text) {
  const size_t open = text.find(" (");
  if (open == std::string::npos || text.find_first_of("()", open + 2) != text.size() - 1 ||
      text.back() != ')')
    return {text, ""};
  return {text.substr(0, open), text.substr(open + 2, text.size() - open - 3)};
}

}  // namespace holdfast::core
