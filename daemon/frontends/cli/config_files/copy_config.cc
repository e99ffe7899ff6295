#include "frontends/cli/config_files/copy_config.h"

#include <nlohmann/json.hpp>
#include <ostream>

#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "frontends/cli/config_files/differences.h"
#include "frontends/cli/config_files/node_files.h"
#include "holdfast/named.h"
#include "model/health/problem_list.h"
#include "model/properties/fields.h"
#include "ops/nodes/preflight.h"
#include "ops/nodes/recheck.h"
#include "ops/session/output.h"
#include "ops/session/service.h"
#include "storage/files/safe_paths.h"

namespace holdfast::cli::config_files {
namespace {

constexpr std::array<const char*, 3> change_names{"added", "removed", "changed"};
constexpr std::array<const char*, 3> change_verbs{"add", "remove", "change"};

struct Target {
  std::string node;
  std::string old_archive;
  std::vector<Difference> differences;
  std::optional<Error> error;
  bool is_copied = false;
  std::string remark;
};

std::vector<std::string> values_of(const api::ResourceStatus& resource, std::string_view name) {
  for (const auto& property : resource.properties()) {
    if (property.name() != name) continue;
    if (!property.list().empty()) return {property.list().begin(), property.list().end()};
    if (!property.value().empty()) return {property.value()};
  }
  return {};
}

// Leaves out virtual IPs, and addresses such as 127.0.0.1 that the target has too.
Addresses own_addresses(const api::Status& status, const Snapshot& source, const Snapshot& target) {
  Addresses own;
  for (const auto& text : source.addresses)
    if (const auto ip = core::objects::parse_ip(text)) own.insert(*ip);
  const auto remove = [&](const std::string& text) {
    if (const auto ip = core::objects::parse_ip(text)) own.erase(*ip);
  };
  std::ranges::for_each(target.addresses, remove);
  for (const auto& resource : status.resources()) {
    std::ranges::for_each(values_of(resource, core::ip_address::Address), remove);
    for (const auto& item : values_of(resource, core::ocf_agent::Parameters))
      if (item.starts_with("ip=")) remove(item.substr(3));
  }
  return own;
}

class ConfigCopy {
 public:
  ConfigCopy(Context& context, const Options& options, client::Client& client, const api::Status& status)
      : context_(context),
        options_(options),
        client_(client),
        status_(status),
        remote_(context, options.ssh),
        files_(context, remote_, status.cluster_id(), own_name(context, status)) {}

  // Returns an exit code, or an error that has prevented the copy to every node.
  Result<int> run() {
    RETURN_IF_ERROR(read_group());
    HOLDFAST_TRY(source_files_, read_source());
    for (Target& target : targets_)
      if (const Status compared = compare(target); !compared) target.error = compared.error();
    if (!context_.json) std::ranges::for_each(targets_, [&](const Target& target) { show(target); });
    const Result<int> result = copy_if_confirmed();
    if (context_.json) print_json(context_.out, json());
    int exit_code = result.value_or(exit_failed);
    for (const Target& target : targets_)
      if (target.error)
        exit_code =
            report(context_, fail("Cannot copy the files to node " + target.node, *target.error).error());
    return result ? exit_code : result;
  }

 private:
  Status read_group() {
    const auto* group = client::find_named(status_.groups(), options_.group);
    if (group == nullptr)
      return fail(ErrorCode::not_found, "the group does not exist", 0,
                  "List the groups: holdfast group list");
    std::vector<std::string> nodes;
    for (const auto& node : status_.nodes()) nodes.push_back(node.name());
    source_ = options_.from.empty() ? group->owner() : options_.from;
    if (!is_in(source_, nodes))
      return fail(ErrorCode::not_found,
                  source_.empty() ? "the group has no owner" : fmt::format("there is no node '{}'", source_),
                  0, "Name the node with the right files: " + command_line() + " --from NODE");
    for (const auto& resource : status_.resources()) {
      if (resource.group() != options_.group) continue;
      const auto& owners = resource.possible_owners();
      std::erase_if(nodes, [&](const auto& node) { return !owners.empty() && !is_in(node, owners); });
      if (resource.type() != core::systemd_unit::type_name) continue;
      for (const auto& path : values_of(resource, core::systemd_unit::ConfigFiles)) {
        paths_.push_back(path);
        resources_.insert(resource.name());
      }
    }
    if (paths_.empty())
      return fail(ErrorCode::not_found, "no systemd-unit resource of the group has ConfigFiles", 0,
                  "List the files with: holdfast resource set RESOURCE ConfigFiles=/etc/DIRECTORY");
    for (const auto& node : nodes)
      if (node != source_) targets_.push_back({.node = node});
    if (targets_.empty())
      return fail(ErrorCode::not_found, "the group has no possible owner except " + source_);
    return {};
  }

  Result<Snapshot> read_source() const {
    auto snapshot = files_.read(source_, paths_, true);
    if (!snapshot) return fail("on " + source_, snapshot.error());
    // The copy would remove the whole configuration from the other nodes.
    if (snapshot->modified_ns.empty())
      return fail(ErrorCode::not_found, fmt::format("node {} has none of {}", source_, join(paths_)), 0,
                  "Name the node with the right files: " + command_line() + " --from NODE");
    return snapshot;
  }

  Status compare(Target& target) const {
    auto read = files_.read(target.node, source_files_.roots, false);
    // A node without holdfastd can still get the files.
    if (!read && client::find_named(status_.nodes(), target.node)->state_text() == "Down")
      read.error().hint = "The node is down. Repeat the command when it is back";
    HOLDFAST_TRY(auto snapshot, std::move(read));
    HOLDFAST_TRY(target.differences,
                 differences(source_files_, snapshot, own_addresses(status_, source_files_, snapshot)));
    target.old_archive = std::move(snapshot.archive);
    return {};
  }

  void show(const Target& target) const {
    if (target.error) return;
    say(target.differences.empty() ? fmt::format("{} has the same files as {}", target.node, source_)
                                   : fmt::format("Changes on {}, to match {}:", target.node, source_));
    for (const auto& [change, danger] : target.differences) {
      say(with_reason(fmt::format("{} {}", change_verbs.at(static_cast<size_t>(change.kind)), change.path),
                      join(change.what)));
      if (!danger.empty()) say("Warning: this file " + danger);
      context_.out << change.text;
    }
  }

  Result<int> copy_if_confirmed() {
    std::string nodes, dangers, endangered;
    for (const Target& target : targets_) {
      if (!target.differences.empty()) append_item(nodes, ", ", target.node);
      for (const auto& [change, danger] : target.differences)
        if (!danger.empty()) {
          append_item(dangers, "; ", fmt::format("{} on {} {}", change.path, target.node, danger));
          endangered = target.node;
        }
    }
    if (!dangers.empty() && !options_.force)
      return fail(
          ErrorCode::conflict, dangers, 0,
          fmt::format(
              "Correct the files. If those of {} are right, use --from {} instead. To overwrite them, "
              "run: {} --from {} --force",
              endangered, shell_word(endangered), command_line(), shell_word(source_)));
    if (!nodes.empty() && !options_.force) RETURN_IF_ERROR(check_source());
    if (options_.dry_run) {
      say("Dry run: nothing was changed");
      return exit_ok;
    }
    if (!nodes.empty()) {
      context_.out.flush();
      if (const int answer = confirm(context_, fmt::format("This changes the files on {}", nodes)))
        return answer;
      HOLDFAST_TRY(const auto current, read_source());
      if (current.archive != source_files_.archive)
        return fail(ErrorCode::conflict,
                    fmt::format("the files on {} have changed since the comparison", source_), 0,
                    "Repeat the command");
      std::ranges::for_each(targets_, [&](Target& target) { copy(target); });
    }
    await_readiness();
    return exit_ok;
  }

  // The other nodes may have the last files with which the service starts.
  Status check_source() const {
    const api::GroupStatus& group = *client::find_named(status_.groups(), options_.group);
    if (group.owner() != source_) return {};
    HOLDFAST_TRY(const auto problems, current_start_problems(context_, client_, group));
    if (problems.empty()) return {};
    return fail(ErrorCode::conflict, problems.front(), 0,
                fmt::format("Correct that on {}. To copy the files anyway, add --force", source_));
  }

  void copy(Target& target) {
    if (target.differences.empty()) return;
    Replacement replacement{
        options_.group, source_files_.roots, target.old_archive, source_files_.archive, {}};
    for (const auto& difference : target.differences)
      if (!is_within_any(difference.change.path, replacement.paths))
        replacement.paths.push_back(difference.change.path);
    const auto remark = files_.replace(target.node, replacement);
    if (!remark) {
      target.error = remark.error();
      return;
    }
    target.is_copied = true;
    target.remark = *remark;
    say(trim(fmt::format("Copied the files to {}. {}", target.node, *remark)));
    if (const auto* group = client::find_named(status_.groups(), options_.group);
        group->owner() == target.node && group->state_text() != "Offline")
      say(fmt::format("The group runs on {}. Reload its service there, or run: holdfast group restart {}",
                      target.node, shell_word(options_.group)));
  }

  bool concerns_files(const api::ReadinessProblem& problem) const {
    return resources_.contains(core::resource_of(problem));
  }

  Status check_readiness(const std::string& node, const Recheck& recheck) const {
    HOLDFAST_TRY(auto client, connect_to(context_, node));
    for (const auto& resource : resources_) RETURN_IF_ERROR(recheck.await(client, resource));
    HOLDFAST_TRY(const auto found, run_node_preflight(client, node, ""));
    for (const auto& problem : found.readiness_problems())
      if (concerns_files(problem)) return fail(ErrorCode::busy, text_of(problem));
    return {};
  }

  // Without a new check, the status would report the old differences until the next periodic check.
  void await_readiness() {
    const Recheck recheck(context_, *client::find_named(status_.groups(), options_.group));
    if (!recheck.problem().empty()) warn(recheck.problem());
    std::vector<std::string> nodes{source_}, ready;
    for (const Target& target : targets_)
      if (!target.error) nodes.push_back(target.node);
    for (const auto& node : nodes)
      if (const Status checked = check_readiness(node, recheck))
        ready.push_back(node);
      else
        warn(fmt::format("Node {} is not ready: {}", node, checked.error().text()));
    const auto is_outdated = [&](const api::NodeStatus& node) {
      return is_in(node.name(), ready) &&
             std::ranges::any_of(node.readiness_problems(), [&](const auto& p) { return concerns_files(p); });
    };
    for (const Instant deadline = uptime_now() + service_timeout; uptime_now() < deadline;) {
      const auto status = client_.overview(service_timeout);
      if (!status) return warn("Cannot read the status: " + status.error().text());
      if (std::ranges::none_of(status->nodes(), is_outdated)) return;
      sleep_for(Duration::milliseconds(200));
    }
  }

  Json json() const {
    Json nodes = Json::array();
    for (const Target& target : targets_) {
      Json changes = Json::array();
      for (const auto& [change, danger] : target.differences)
        changes.push_back({{"kind", change_names.at(static_cast<size_t>(change.kind))},
                           {"path", change.path},
                           {"what", change.what},
                           {"diff", change.text},
                           {"needs_force", danger}});
      nodes.push_back({{"node", target.node},
                       {"changes", std::move(changes)},
                       {"copied", target.is_copied},
                       {"remark", target.remark},
                       {"error", target.error ? target.error->text() : ""}});
    }
    return {
        {"group", options_.group}, {"from", source_}, {"nodes", std::move(nodes)}, {"warnings", warnings_}};
  }

  std::string command_line() const { return "holdfast group copy-config " + shell_word(options_.group); }

  void say(const std::string& text) const {
    if (!context_.json) context_.out << in_one_line(text) << std::endl;
  }

  void warn(const std::string& text) {
    warnings_.push_back(text);
    if (!context_.json) print_warning(context_, text);
  }

  Context& context_;
  const Options& options_;
  client::Client& client_;
  const api::Status& status_;
  const Remote remote_;
  const NodeFiles files_;
  std::string source_;
  std::vector<std::string> paths_;
  std::set<std::string> resources_;  // The resources that have ConfigFiles.
  Snapshot source_files_;
  std::vector<Target> targets_;
  std::vector<std::string> warnings_;
};

Result<int> copy_files(Context& context, const Options& options, client::Client& client) {
  if (!context.environment.is_root())
    return fail(ErrorCode::permission, "only root can copy the files", 0, "Repeat the command as root");
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  return ConfigCopy(context, options, client, status).run();
}

}  // namespace

int run(Context& context, const Options& options) {
  auto client = connect(context);
  if (!client) return report_service(context, client.error());
  auto result = copy_files(context, options, *client);
  if (result) return *result;
  result.error().message =
      fmt::format("Cannot copy the configuration of group '{}': {}", options.group, result.error().message);
  return report(context, result.error());
}

}  // namespace holdfast::cli::config_files
