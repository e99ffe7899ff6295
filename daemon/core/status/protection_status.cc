#include "core/status/protection_status.h"

#include "base/text/shell_word.h"
#include "core/failover/takeover/takeovers.h"
#include "model/codes/codes.h"
#include "model/database/patch_run.h"
#include "model/health/problem_list.h"
#include "model/health/test_results.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

// A warning about the quorum names the cause better. The same text makes both one problem.
api::Warning finding_for(const api::Status& status, const std::string& group, const Risk& risk) {
  for (const char* code : {warning::quorum_degraded, warning::quorum_unreachable, warning::witness_lost,
                           warning::witness_failed, warning::witnesses_shared})
    for (const auto& cause : status.warning_details())
      if (risk.is_of_quorum && cause.code() == code) {
        api::Warning found = cause;
        found.set_code(finding::no_standby);
        found.set_group(group);
        return found;
      }
  const bool is_unchecked = risk.certainty == Risk::Certainty::unchecked;
  return make_warning(is_unchecked ? finding::being_checked : finding::no_standby, {.group = group},
                      risk.text, risk.next);
}

void find_standbys(const ClusterContext& context, api::Status* status) {
  Takeovers takeovers(context);
  for (auto& group : *status->mutable_groups()) {
    const bool runs =
        group.instance_of().empty() && failover::is_running(context.tree, group.name(), context.members);
    const Takeover takeover = runs ? takeovers.after_any_failure(group.name()) : Takeover();
    if (!takeover.risk) {
      if (takeover.to.is_none() || !group.state_text().ends_with("Online"))
        group.set_standby_problem("the group is parallel, or does not run");
      else
        group.set_standby(node_name(context.tree, takeover.to));
      continue;
    }
    const Risk& risk = *takeover.risk;
    group.set_standby_problem(risk.text);
    // Without a finding, the health model takes a warning of the cause, or else this text.
    if (group.state_text().ends_with("Online") &&
        (group.parallel() || risk.is_of_quorum || risk.certainty == Risk::Certainty::unchecked ||
         !risk.next.empty()))
      *status->add_findings() = finding_for(*status, group.name(), risk);
  }
}

// A new owner reports only after `publish_after`, and its group looks offline until then.
void describe_new_owners(uint64_t wall_ms, api::Status* status) {
  constexpr uint64_t report_ms_max = 2000;
  for (const auto& group : status->groups())
    if (group.state_text() == "Offline" && wall_ms + report_ms_max > group.reason_time_ms() &&
        wall_ms < group.reason_time_ms() + report_ms_max)
      *status->add_findings() =
          make_warning(finding::start_pending, {.group = group.name()},
                       fmt::format("group '{}' starts on '{}'", group.name(), group.owner()));
}

void add_finding(api::Status* status, const char* code, std::string text, std::string next) {
  *status->add_findings() = make_warning(code, {}, std::move(text), std::move(next));
}

void describe_failover_tests(const Tree& tree, api::Status* status) {
  std::vector<std::string> unmoved;
  for (const auto& group : status->groups())
    if (!group.standby().empty() && (tree.get(group_path(group.name()), group::PreviousOwner) == 0 ||
                                     group.owner_cause() == owner_cause::resource))
      unmoved.push_back(group.name());
  if (!unmoved.empty())
    add_finding(status, finding::failover_untested,
                fmt::format("the next move of {} is not tested", some_names(unmoved)),
                "Test it, with a short outage: holdfast group move " + shell_word(unmoved.front()));
}

// A database of a template is empty until its data has moved, so "bring it online" would be the wrong next step.
void describe_unprepared_groups(const Tree& tree, api::Status* status) {
  for (const auto& group : status->groups()) {
    if (group.generation() != 0 || tree.get(group_path(group.name()), group::PersistentState)) continue;
    const auto has = [&](const auto& parameter) {
      return std::ranges::any_of(group.resources(), [&](const std::string& name) {
        return !tree.get(parameters_path(name), parameter).empty();
      });
    };
    if (has(systemd_unit::DataDirectoryCommand) && has(filesystem::MountPoint))
      *status->add_findings() = make_warning(finding::never_started, {.group = group.name()},
                                             fmt::format("group '{}' has never run", group.name()),
                                             fmt::format("If its disk is empty, run on the node that has the "
                                                         "data: holdfast group prepare {} --move-data",
                                                         shell_word(group.name())));
  }
}

void describe_fencing_test(const Tree& tree, api::Status* status) {
  const auto tested = split(tree.text(test_result::fencing_key, test_result::nodes), ',');
  std::vector<std::string> untested;
  for (const auto& node : status->nodes())
    if (!is_in(std::to_string(node.id()), tested)) untested.push_back(node.name());
  const auto is_disk = [](const auto& resource) { return resource.type() == physical_disk::type_name; };
  if (const std::string result = tree.text(test_result::fencing_key, test_result::name);
      result == test_result::failed)
    add_finding(status, finding::fencing_test_failed, "the last fencing test failed",
                "Correct the array, then repeat: holdfast cluster check --disk SPARE");
  else if (!untested.empty() && status->nodes_size() > 1 && std::ranges::any_of(status->resources(), is_disk))
    add_finding(status, finding::fencing_untested,
                result.empty() ? "no fencing test is recorded"
                               : "the last fencing test did not include " + some_names(untested),
                "Test it on an empty LUN: holdfast cluster check --disk SPARE");
}

// A run that has stopped, as for the reboot of its own node, blocks the next run.
void describe_patch_run(const Tree& tree, api::Status* status) {
  if (!tree.text(patch_run::key, patch_run::id).empty())
    add_finding(status, finding::patch_unfinished, "a patch run has not finished",
                "If it has stopped, continue with: holdfast cluster patch --resume");
}

void describe_alert_tests(const Tree& tree, api::Status* status) {
  const auto recipients = tree.children("alerts/recipients");
  if (recipients.empty() && !status->groups().empty())
    add_finding(status, finding::no_alert_recipient, "no recipient gets alerts",
                "Add one with: holdfast alert add NAME --mail ADDRESS");
  for (const auto& name : recipients) {
    const std::string result = tree.text("alerts/recipients/" + name, test_result::name);
    if (result == test_result::passed || tree.exists("alerts/failures/" + name)) continue;
    add_finding(status, result.empty() ? finding::alert_untested : finding::alert_test_failed,
                fmt::format("alert recipient '{}' {}", name,
                            result.empty() ? "was never tested" : "did not get the last test alert"),
                "Test it with: holdfast alert test " + shell_word(name));
  }
}

}  // namespace

void describe_protection(const ClusterContext& context, api::Status* status) {
  if (!is_seen_from_member(*status)) return;
  find_standbys(context, status);
  describe_new_owners(context.wall_ms, status);
  describe_failover_tests(context.tree, status);
  describe_unprepared_groups(context.tree, status);
  describe_fencing_test(context.tree, status);
  describe_patch_run(context.tree, status);
  describe_alert_tests(context.tree, status);
}

}  // namespace holdfast::core
