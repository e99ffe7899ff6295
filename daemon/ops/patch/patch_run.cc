#include "ops/patch/patch_run.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "holdfast/named.h"
#include "model/properties/bounds.h"
#include "model/properties/secret_text.h"
#include "model/quorum/witnesses.h"
#include "ops/nodes/preflight.h"
#include "ops/patch/patch_services.h"
#include "ops/session/follow.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration poll_interval = Duration::seconds(2), ask_limit = Duration::seconds(30);
// A node that joins or leaves causes a regroup of a few milliseconds.
constexpr Duration regroup_timeout = Duration::seconds(20);
// Before 0.5.0, a preview knows a fault of a witness only when the quorum owner has recorded it.
constexpr Duration witness_record_time = Duration::seconds(3);
// A resource is briefly Failed before it restarts or fails over.
constexpr Duration lasting_failure = Duration::seconds(10);
// A broken program is briefly Online before it exits. This replaces `proven_after` with --no-hold.
constexpr Duration check_again_after = Duration::seconds(5);
// A resource that restarts or moves before this many checks is in a crash loop.
constexpr int restart_checks = 3;
// The local command has no timeout, because killing it could leave an installation half done.
constexpr Duration without_end = Duration::seconds(int64_t{365} * 86400);
constexpr int killed_late = 137;  // The exit status after a timeout.
constexpr int32_t node_up = 0, node_down = 1, node_joining = 3;

constexpr const char* boot_id_script = "cat /proc/sys/kernel/random/boot_id";
// Debian's packages create the file, and needrestart(1) detects a newer kernel. RHEL has needs-restarting(1),
// and zypper exits with 102 on SLES.
constexpr const char* is_due_script =
    "PATH=$PATH:/usr/sbin:/sbin; if [ -e /run/reboot-required ] || "
    "{ command -v needrestart >/dev/null && needrestart -b -k 2>/dev/null | grep -q 'KSTA: [23]'; } || "
    "{ LC_ALL=C needs-restarting -r 2>/dev/null | grep -q 'Reboot is required'; } || "
    "{ zypper needs-rebooting >/dev/null 2>&1; [ $? = 102 ]; }; "
    "then echo due; else echo fine; fi";

api::Command order(api::Command::Verb verb, const std::string& node) {
  api::Command out;
  out.set_verb(verb);
  out.set_object(node);
  if (verb != api::Command::NODE_PAUSE) return out;
  auto* drain = out.add_properties();
  drain->set_name("Drain");
  drain->set_value("1");
  return out;
}

// holdfastd words its refusal for the command of the preview.
Error as_refusal_to_patch(const std::string& node, Error error) {
  const size_t colon = error.message.starts_with("Cannot ") ? error.message.find(": ") : std::string::npos;
  error.message = fmt::format("Cannot patch node {}: {}", node,
                              colon == std::string::npos ? error.message : error.message.substr(colon + 2));
  return error;
}

// dpkg ends its lines with a carriage return, and uses more of them to redraw its progress.
std::string last_overwrite(std::string line) {
  line.erase(line.find_last_not_of('\r') + 1);
  return line.substr(line.rfind('\r') + 1);
}

}  // namespace

std::string line_of(const std::vector<std::string>& words) {
  std::string out;
  for (const auto& word : words) append_item(out, " ", shell_word(word));
  return core::without_secrets_in(out);
}

void Patch::tell(const std::string& node, const char* step, const std::string& text) const {
  if (c_.json)
    c_.out << Json{{"node", node}, {"step", step}, {"text", text}}.dump(-1, ' ', false,
                                                                        Json::error_handler_t::replace)
           << "\n";
  else
    c_.out << node
           << (node.empty()                    ? ""
               : std::string(step) == "output" ? " | "
                                               : ": ")
           << in_one_line(text) << "\n";
  c_.out.flush();  // The user is waiting for this line.
}

Result<api::Status> settled_status(Context& c) {
  for (const Instant end = uptime_now() + regroup_timeout;;) {
    HOLDFAST_TRY(auto client, connect(c));
    HOLDFAST_TRY(auto status, client.overview(service_timeout));
    if (status.phase() != "regroup" || uptime_now() >= end) return status;
    sleep_for(Duration::milliseconds(200));
  }
}

Result<api::Response> Patch::send(const api::Command& command) const {
  HOLDFAST_TRY(auto client, connect(c_));
  client.on_progress([&](const std::string& text) { tell(command.object(), "wait", text); });
  return client.command(command, service_timeout);
}

Result<std::string> Patch::ask(const std::string& node, const char* script) const {
  if (node != own_) return remote_.ask(node, script, ask_limit).transform(trim);
  const ProgramResult done = c_.environment.run({"sh", "-c", script}, ask_limit);
  if (done.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("Cannot inspect this machine: {}", done.output));
  return trim(done.output);
}

Status Patch::wait_until(const std::string& node, const std::string& what,
                         const std::function<Result<std::string>()>& missing) const {
  const Instant end = uptime_now() + limit();
  std::string said;
  for (;;) {
    HOLDFAST_TRY(const std::string still, missing());
    if (still.empty()) return {};
    if (uptime_now() >= end)
      return fail(ErrorCode::timeout,
                  fmt::format("{} within {} s: {}", what, record_.limit_s, in_one_line(still)));
    if (still != said) tell(node, "wait", "waiting: " + still);
    said = still;
    sleep_for(poll_interval);
  }
}

std::vector<std::string> Patch::nodes_left(const api::Status& status) const {
  std::vector<std::string> out;
  const auto& done = record_.done;
  for (const auto& node : status.nodes())
    if (node.name() != own_ && !is_in(node.name(), done)) out.push_back(node.name());
  if (!is_in(own_, done)) out.push_back(own_);
  std::stable_partition(out.begin(), out.end(), [&](const auto& name) { return name == record_.away; });
  return out;
}

Status Patch::others_are_up(const api::Status& status, const std::string& node) const {
  if (status.phase() != "member")
    return fail(ErrorCode::busy, fmt::format("Cannot patch the nodes while the membership is changing: {}",
                                             status.phase_reason()));
  if (status.maintenance())
    return fail(ErrorCode::busy,
                "Cannot patch the nodes: the cluster is in maintenance, so no group would move", 0,
                "Leave maintenance with: holdfast cluster maintenance --off");
  for (const auto& other : status.nodes())
    if (other.name() != node && other.state() != node_up)
      return fail(ErrorCode::busy,
                  fmt::format("Cannot take a second node out of service: node {} is {}", other.name(),
                              other.state_text()),
                  0,
                  fmt::format("Start or evict that node. If it is paused, run: holdfast node resume {}",
                              other.name()));
  return {};
}

Status Patch::await_witness(const std::string& node) const {
  return wait_until(node, "the witness of the node did not return", [&]() -> std::string {
    const auto now = settled_status(c_);
    if (!now) return now.error().text();
    for (const auto& witness : now->quorum().witnesses()) {
      if (witness.device() != core::witness_on(node)) continue;
      // A forced run may have begun with this witness out of order.
      if (force_ && witness.state() != "behind") break;
      if (witness.state() != "current") return fmt::format("the witness is {}", witness.state());
      if (!witness.unreachable_from().empty())
        return fmt::format("the witness is unreachable from {}", join(witness.unreachable_from()));
    }
    return "";
  });
}

Result<api::Forecast> Patch::preview_without(const std::string& node) const {
  HOLDFAST_TRY(const auto status, settled_status(c_));
  const auto is_faulty = [](const auto& witness) {
    return witness.state() != "current" || !witness.unreachable_from().empty();
  };
  if (status.software() != version_text() && std::ranges::any_of(status.quorum().witnesses(), is_faulty))
    sleep_for(witness_record_time);
  HOLDFAST_TRY(auto client, connect(c_));
  const auto* state = client::find_named(status.nodes(), node);
  api::WhatIf supposed;
  // holdfastd never stops a node that is down, or the only node. The update may have stopped holdfastd.
  if (state != nullptr && (state->state() == node_down || state->state() == node_joining))
    supposed.add_fail(node);
  else
    *supposed.add_commands() =
        order(status.nodes_size() == 1 ? api::Command::NODE_PAUSE : api::Command::NODE_STOP, node);
  auto forecast = client.what_if(supposed, service_timeout);
  // The preview of a failure shows an outage without a refusal, and so does a release before 0.3.
  if (const std::string group = forecast ? find_stranded(status, *forecast) : ""; !group.empty())
    forecast = fail(ErrorCode::busy, fmt::format("group '{}' would not run without the node", group), 0,
                    fmt::format("Show the reasons with: holdfast whatif --fail {}", node));
  if (forecast) return forecast;
  const Error error = as_refusal_to_patch(node, forecast.error());
  const bool has_answered = client.descriptor() >= 0;
  if (!force_ || !has_answered) return fail(error);
  api::Forecast forced;
  forced.add_warnings(error.message + ". Continuing because of --force");
  return forced;
}

Status Patch::check_survival(const std::string& node) const {
  api::Forecast forecast;
  RETURN_IF_ERROR(
      wait_until(node, "the checks of the other nodes did not finish", [&]() -> Result<std::string> {
        HOLDFAST_TRY(forecast, preview_without(node));
        return force_ ? "" : forecast.pending_checks();
      }));
  for (const auto& warning : forecast.warnings()) tell(node, "warning", "Warning: " + warning);
  return {};
}

Status Patch::check_drained(const std::string& node) const {
  HOLDFAST_TRY(const auto status, settled_status(c_));
  RETURN_IF_ERROR(others_are_up(status, node));
  const std::string group = find_running_on(status, node);
  if (group.empty() || force_) return {};
  return fail(
      ErrorCode::busy, fmt::format("group '{}' runs on the drained node again", group), 0,
      fmt::format("Show the cause with 'holdfast why group {}', and move the group away with: holdfast "
                  "node pause {} --drain",
                  shell_word(group), node));
}

// The command may have taken a long time.
Status Patch::check_before_reboot(const std::string& node) const {
  HOLDFAST_TRY(const auto status, settled_status(c_));
  RETURN_IF_ERROR(others_are_up(status, node));
  RETURN_IF_ERROR(await_services(node, running_elsewhere(status, record_.running, node), false, drained_));
  RETURN_IF_ERROR(check_survival(node));
  return check_drained(node);
}

Result<std::vector<std::string>> Patch::readiness_problems_of(const std::string& node) const {
  HOLDFAST_TRY(auto client, connect_to(c_, node));
  HOLDFAST_TRY(const auto found, run_node_preflight(client, node, ""));
  std::vector<std::string> out;
  for (const auto& readiness_problem : found.readiness_problems()) out.push_back(text_of(readiness_problem));
  return out;
}

Status Patch::check(const api::Status& status) const {
  RETURN_IF_ERROR(others_are_up(status, record_.away));
  for (const auto& node : nodes_left(status)) {
    if (node == record_.away) continue;
    if (node != own_) RETURN_IF_ERROR(remote_.check(node, status.cluster_id()));
    // A preview would be misleading while a node is out of service.
    if (!record_.away.empty()) continue;
    RETURN_IF_ERROR(preview_without(node).transform([](auto&&) {}));
  }
  return {};
}

Status Patch::show_plan(const api::Status& status) const {
  const char* reboot = record_.reboot == "always"  ? "; then reboot"
                       : record_.reboot == "never" ? ""
                                                   : "; then reboot if the system requires it";
  for (const auto& node : nodes_left(status)) {
    std::vector<std::string> moves;
    if (record_.away.empty()) {
      RETURN_IF_ERROR(check_survival(node));
      HOLDFAST_TRY(auto client, connect(c_));
      api::WhatIf supposed;
      *supposed.add_commands() = order(api::Command::NODE_PAUSE, node);
      supposed.mutable_commands(0)->set_force(force_);
      HOLDFAST_TRY(const auto forecast, client.what_if(supposed, service_timeout));
      for (const auto& move : forecast.moves())
        if (!move.to().empty()) moves.push_back(move.group() + " to " + move.to());
    }
    tell(node, "plan",
         (moves.empty() ? "has no group to move" : "groups move: " + join(moves, ", ")) +
             "; then: " + line_of(record_.command) + reboot +
             (node == own_ && *reboot ? " (you must reboot this node yourself)" : ""));
  }
  return {};
}

Status Patch::save() {
  HOLDFAST_TRY(auto client, connect(c_));
  return write_patch(client, record_, record_.run);
}

Status Patch::drain(const std::string& node, bool is_repeated) {
  HOLDFAST_TRY(const auto before, settled_status(c_));
  RETURN_IF_ERROR(others_are_up(before, node));
  if (is_repeated) RETURN_IF_ERROR(check_survival(node));
  tell(node, "drain", "moving the groups away");
  api::Command command = order(api::Command::NODE_PAUSE, node);
  command.set_wait_ms(static_cast<uint32_t>(limit().ms()));
  command.set_force(force_);
  command.set_no_hold(no_hold_);
  const Instant began = uptime_now();
  HOLDFAST_TRY(const auto response, send(command));
  // The drain also succeeds if a group has found a third node. Its answer lists the nodes that have failed.
  for (const auto& failed_on : split(response.text(), ','))
    if (is_in(failed_on, record_.done) && !force_)
      return fail(ErrorCode::io,
                  fmt::format("the update may have damaged node {}: {}", failed_on, response.message()));
  // holdfastd has waited until the groups have held, except in these cases. It runs another release during an
  // upgrade.
  if (before.software() != version_text() || is_repeated || force_ || uptime_now() - began >= limit())
    RETURN_IF_ERROR(await_services(node, running_elsewhere(before, record_.running, node), false));
  HOLDFAST_TRY(drained_, settled_status(c_));
  RETURN_IF_ERROR(check_drained(node));
  return preview_without(node).transform([](auto&&) {});
}

Status Patch::run_command(const std::string& node) const {
  tell(node, "command", line_of(record_.command));
  const bool here = node == own_;
  const auto done =
      follow(here ? record_.command : remote_.command(node, record_.command), here ? without_end : limit(),
             [&](const std::string& line) { tell(node, "output", last_overwrite(line)); });
  if (done.late)
    return fail(
        ErrorCode::timeout,
        fmt::format("the command did not finish within {} s, and may still be running", record_.limit_s));
  if (!here && done.exit_code == ssh_failed)
    return fail(ErrorCode::connection_lost,
                "ssh failed, or the command exited with 255. The command may still be running");
  if (done.exit_code == 127)
    return fail(ErrorCode::not_found, fmt::format("the program {} was not found", record_.command[0]));
  if (done.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("the command exited with {}", done.exit_code));
  return {};
}

// Records the boot id if the node needs a reboot.
Status Patch::mark_reboot(const std::string& node) {
  if (record_.reboot == "never") return {};
  if (record_.reboot == "needed") {
    HOLDFAST_TRY(const auto answer, ask(node, is_due_script));
    if (!answer.ends_with("due")) return {};
  }
  HOLDFAST_TRY(record_.boot_id, ask(node, boot_id_script));
  return {};
}

Result<Patch::Outcome> Patch::reboot(const std::string& node) const {
  const auto now = ask(node, boot_id_script);
  if (now && *now != record_.boot_id) return Outcome::done;
  if (node == own_) {
    RETURN_IF_ERROR(now.transform([](auto&&) {}));
    RETURN_IF_ERROR(check_before_reboot(node));
    return Outcome::reboot_is_yours;
  }
  if (now) {
    RETURN_IF_ERROR(check_before_reboot(node));
    tell(node, "reboot", "rebooting");
    // The connection may close before the answer arrives.
    const auto done = c_.environment.run(remote_.command(node, {"systemctl", "reboot"}), ask_limit);
    if (done.exit_code != 0 && done.exit_code != ssh_failed && done.exit_code != killed_late)
      return fail(ErrorCode::io,
                  fmt::format("the reboot command failed: {}", in_one_line(cut(trim(done.output), 300))));
  }
  RETURN_IF_ERROR(wait_until(node, "the node did not return from its reboot", [&]() -> std::string {
    const auto boot = ask(node, boot_id_script);
    if (!boot) return "the node is not reachable by ssh yet";
    return *boot == record_.boot_id ? "the node has not shut down yet" : "";
  }));
  return Outcome::done;
}

// Resumes the node only when it is healthy, because it then receives groups.
Status Patch::bring_back(const std::string& node) const {
  const auto state_of = [&]() -> Result<api::NodeStatus> {
    HOLDFAST_TRY(const auto now, settled_status(c_));
    const auto* found = client::find_named(now.nodes(), node);
    if (!found) return fail(ErrorCode::not_found, "the node is no longer in the cluster");
    return *found;
  };
  RETURN_IF_ERROR(wait_until(node, "the node did not become healthy", [&]() -> std::string {
    const auto state = state_of();
    if (!state) return state.error().text();
    if (state->state() == node_down || state->state() == node_joining)
      return fmt::format("the node is {}", state->state_text());
    const auto found = readiness_problems_of(node);
    if (!found) return found.error().text();
    for (const auto& readiness_problem : *found)
      if (!is_in(readiness_problem, record_.readiness_problems))
        return fmt::format("the node could not take every group: {}", readiness_problem);
    return "";
  }));
  RETURN_IF_ERROR(await_witness(node));
  RETURN_IF_ERROR(send(order(api::Command::NODE_RESUME, node)).transform([](auto&&) {}));
  RETURN_IF_ERROR(wait_until(node, "the node did not resume", [&]() -> std::string {
    const auto state = state_of();
    if (!state) return state.error().text();
    return state->state() == node_up ? "" : fmt::format("the node is {}", state->state_text());
  }));
  tell(node, "back", "the node is healthy and takes groups again");
  return {};
}

// The preview shows whether a group can separate. The cluster does so once the other node has settled.
Result<std::string> Patch::pending_separation(const api::Status& status) const {
  const auto together = groups_not_apart(status);
  if (together.empty()) return "";
  HOLDFAST_TRY(auto client, connect(c_));
  HOLDFAST_TRY(const auto forecast, client.what_if({}, service_timeout));
  for (const auto& move : forecast.moves())
    if (is_in(move.group(), together) && !move.to().empty())
      return fmt::format("group '{}' should run apart from another group, and will move to {}", move.group(),
                         move.to());
  return "";
}

Status Patch::await_services(const std::string& node, const std::vector<std::string>& running, bool apart,
                             std::optional<api::Status> steady) const {
  Instant failed_since;
  api::Status latest;
  const auto missing = [&]() -> Result<std::string> {
    const auto status = connect(c_).and_then([](auto client) { return client.status(service_timeout); });
    if (!status) return status.error().text();
    if (status->phase() != "member") return "the membership is changing";
    latest = *status;
    const Outage outage = find_outage(*status, running);
    if (!outage.has_failed)
      failed_since = {};
    else if (failed_since.is_never())
      failed_since = uptime_now();
    else if (uptime_now() - failed_since >= lasting_failure)
      return fail(ErrorCode::io, in_one_line(outage.text));
    if (!outage.text.empty() || !apart) return outage.text;
    const auto separation = pending_separation(*status);
    if (!separation) return separation.error().text();
    // The separation may have begun between the status and the preview.
    if (!separation->empty() || groups_not_apart(*status).empty()) return separation;
    const auto after = connect(c_).and_then([](auto client) { return client.status(service_timeout); });
    return after ? find_outage(*after, running).text : after.error().text();
  };
  const auto await = [&] { return wait_until(node, "the services did not recover", missing); };
  Status done = await();
  std::map<std::string, int> restarts;
  while (done && !running.empty()) {
    if (steady) {
      const auto restarted = find_restarted(*steady, latest, running);
      if (restarted.empty()) break;
      for (const auto& name : restarted)
        if (++restarts[name] == restart_checks)
          done = fail(ErrorCode::io, fmt::format("resource '{}' keeps restarting", name));
      if (!done) break;
    }
    steady = std::exchange(latest, {});
    sleep_for(no_hold_ ? check_again_after : core::proven_after);
    done = await();
  }
  if (!done)
    done.error().hint = "Repair the service, or take it offline. Find it with: holdfast cluster status";
  return done;
}

Result<Patch::Outcome> Patch::treat(const std::string& node, bool skip) {
  const bool is_repeated = record_.away == node;
  if (!is_repeated) {
    RETURN_IF_ERROR(check_survival(node));
    HOLDFAST_TRY(record_.readiness_problems, readiness_problems_of(node));
    HOLDFAST_TRY(const auto before, settled_status(c_));
    record_.running = running_resources(before);
    record_.away = node;
    if (auto saved = save(); !saved) {
      record_.away.clear();  // The node is still unchanged.
      return fail(saved.error());
    }
  }
  if (skip) record_.boot_id.clear();
  if (!skip && record_.boot_id.empty()) {
    RETURN_IF_ERROR(drain(node, is_repeated));
    RETURN_IF_ERROR(run_command(node));
    RETURN_IF_ERROR(mark_reboot(node));
    RETURN_IF_ERROR(save());  // This also verifies that the run is still ours.
  }
  if (!record_.boot_id.empty()) {
    HOLDFAST_TRY(const auto outcome, reboot(node));
    if (outcome != Outcome::done) return outcome;
  }
  RETURN_IF_ERROR(bring_back(node));
  record_.done.push_back(node);
  record_.away.clear();
  record_.boot_id.clear();
  record_.readiness_problems.clear();
  RETURN_IF_ERROR(save());
  return Outcome::done;
}

int Patch::stop(const std::string& node, const Error& error) const {
  Error out = error;
  out.message =
      fmt::format("The patch run stopped at node {}: {}{}", node, error.message,
                  record_.done.empty() ? "; no node is done" : "; done: " + join(record_.done, ", "));
  const std::string continue_patch =
      record_.away == node
          ? fmt::format(
                "Node {} stays paused. Repair the cause, then retry with 'holdfast cluster patch "
                "--resume', or treat it as done with: holdfast cluster patch --skip",
                node)
          : std::string("Continue with: holdfast cluster patch --resume");
  out.hint = (error.hint.empty() ? "" : error.hint + "; ") + continue_patch;
  return report(c_, out, error.code == ErrorCode::timeout ? exit_timeout : exit_failed);
}

int Patch::continue_patch(const std::vector<std::string>& nodes, bool skip) {
  for (const auto& node : nodes) {
    if (record_.away.empty()) {
      const std::string& last = record_.done.empty() ? node : record_.done.back();
      if (auto ready = await_services(last, record_.running, true); !ready) return stop(last, ready.error());
    }
    const auto outcome = treat(node, skip && node == record_.away);
    if (!outcome) return stop(node, outcome.error());
    if (*outcome == Outcome::reboot_is_yours) {
      tell(node, "your-reboot",
           "all other nodes are done. Reboot this drained node with 'systemctl reboot', then run: holdfast "
           "cluster patch --resume");
      return exit_ok;
    }
  }
  if (auto ready = await_services(record_.done.back(), record_.running, false); !ready)
    return stop(record_.done.back(), ready.error());
  auto client = connect(c_);
  if (!client) return report_service(c_, client.error());
  if (auto gone = forget_patch(*client, record_.run); !gone) return report_service(c_, gone.error());
  tell("", "done", fmt::format("every node is done: {}", join(record_.done, ", ")));
  return exit_ok;
}

}  // namespace holdfast::ops
