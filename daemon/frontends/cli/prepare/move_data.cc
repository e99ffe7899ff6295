// Orders the steps of `holdfast group prepare --move-data` and `--undo`.
#include <fcntl.h>
#include <sys/file.h>
#include <nlohmann/json.hpp>
#include <ostream>
#include <thread>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/stable_id.h"
#include "base/text/pasted.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "build_config.h"
#include "frontends/cli/prepare/prepare.h"
#include "frontends/cli/prepare/steps.h"
#include "holdfast/named.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_size.h"
#include "model/codes/codes.h"
#include "model/health/problem_kinds.h"
#include "model/health/problem_list.h"
#include "model/properties/fields.h"
#include "netaddr/address.h"
#include "ops/nodes/preflight.h"
#include "ops/nodes/recheck.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli::prepare {
namespace {

constexpr Duration readiness_timeout = Duration::seconds(30);

// PostgreSQL does not start with an invalid subnet in pg_hba.conf.
Result<std::string> parse_clients(const std::vector<std::string>& parameters) {
  constexpr std::string_view name = "Clients=";
  if (parameters.empty()) return std::string();
  if (parameters.size() == 1 && parameters[0].starts_with(name))
    if (const auto parts = split(trim_pasted(parameters[0].substr(name.size())), '/'); parts.size() == 2) {
      const auto address = netaddr::Address::parse(parts[0]);
      const auto prefix = to_number<unsigned>(parts[1]);
      if (address && prefix && *prefix <= address->prefix_max())
        return fmt::format("{}/{}", address->to_string(), *prefix);
    }
  return fail(ErrorCode::invalid_argument,
              fmt::format("expected Clients=SUBNET, found '{}'", join(parameters, " ")), 0,
              "Specify one subnet, such as Clients=192.0.2.0/24");
}

Result<std::vector<std::string>> possible_nodes(const api::Status& status, const std::string& group) {
  std::vector<std::string> nodes;
  for (const auto& node : status.nodes()) {
    const bool is_excluded = std::ranges::any_of(status.resources(), [&](const auto& r) {
      return r.group() == group && !r.possible_owners().empty() && !is_in(node.name(), r.possible_owners());
    });
    if (!is_excluded)
      nodes.insert(node.name() == status.node_name() ? nodes.begin() : nodes.end(), node.name());
  }
  if (is_in(status.node_name(), nodes)) return nodes;
  return fail(ErrorCode::conflict, "this node is not a possible owner of the group", 0,
              "Run this command on the node that has the data");
}

Result<Service> find_service(const api::Status& status, const std::string& group) {
  if (client::find_named(status.groups(), group) == nullptr)
    return fail(ErrorCode::not_found, "the group does not exist", 0, "List the groups: holdfast group list");
  std::map<std::string_view, std::vector<const api::ResourceStatus*>> by_type;
  for (const auto& resource : status.resources())
    if (resource.group() == group && !property_of(resource, core::systemd_unit::Unit).ends_with(".timer"))
      by_type[resource.type()].push_back(&resource);
  for (const std::string_view type :
       {core::systemd_unit::type_name, core::filesystem::type_name, core::ip_address::type_name})
    if (by_type[type].size() != 1)
      return fail(
          ErrorCode::unsupported,
          fmt::format("the group needs one resource of type {}, but has {}", type, by_type[type].size()), 0,
          "Use a group of the template postgresql or mariadb, without further resources");
  const auto& unit = *by_type[core::systemd_unit::type_name].front();
  Service service;
  service.group = group;
  service.resource = unit.name();
  service.unit = property_of(unit, core::systemd_unit::Unit);
  service.data_directory_command = property_of(unit, core::systemd_unit::DataDirectoryCommand);
  service.is_online = unit.state_text() == "Online";
  service.mount_point =
      property_of(*by_type[core::filesystem::type_name].front(), core::filesystem::MountPoint);
  const std::string text =
      property_of(*by_type[core::ip_address::type_name].front(), core::ip_address::Address);
  HOLDFAST_TRY(const auto address, netaddr::Address::parse(text.substr(0, text.find_first_of("/%"))));
  service.address_resource = by_type[core::ip_address::type_name].front()->name();
  service.address = address.to_string();
  HOLDFAST_TRY(service.nodes, possible_nodes(status, group));
  // mount_storage() reports a missing disk.
  for (const auto* resource : by_type[core::physical_disk::type_name])
    if (const auto device = disk::find_paths(property_of(*resource, core::physical_disk::Device)))
      service.disk_bytes = disk::bytes_of(device->node());
  return service;
}

// In maintenance, holdfastd would store a start or stop, and run it much later.
Status check_no_maintenance(const api::Status& status, const Service& service) {
  const auto refuse = [](const char* kind, const std::string& name) {
    return fail(ErrorCode::busy, fmt::format("{} '{}' is in maintenance", kind, name), 0,
                fmt::format("First run: holdfast cluster maintenance --off {}:{}", kind, shell_word(name)));
  };
  for (const auto& warning : status.warning_details())
    if (warning.code() == core::warning::cluster_maintenance ||
        (warning.code() == core::warning::node_maintenance && is_in(warning.node(), service.nodes)))
      return fail(ErrorCode::busy, warning.text());
  for (const auto& group : status.groups())
    if (group.name() == service.group && group.maintenance()) return refuse("group", group.name());
  for (const auto& resource : status.resources())
    if (resource.group() == service.group && resource.maintenance())
      return refuse("resource", resource.name());
  return {};
}

Status check_ssh(const Remote& remote, const api::Status& status, const Service& service) {
  for (size_t i = 1; i < service.nodes.size(); ++i) {
    Status reached = remote.check(service.nodes[i], status.cluster_id());
    if (reached) continue;
    auto others = service.nodes;
    std::erase(others, service.nodes[i]);
    if (client::find_named(status.nodes(), service.nodes[i])->state_text() == "Down")
      reached.error().hint = fmt::format(
          "Start that node, or continue without it after: holdfast resource set {} PossibleOwners={}",
          shell_word(service.resource), join(others, ","));
    return reached;
  }
  return {};
}

class DataMove {
 public:
  DataMove(Context& context, client::Client& client, const Options& options, const Service& service,
           const Steps& steps)
      : context_(context), client_(client), options_(options), service_(service), steps_(steps) {}

  Status move(const std::string& clients) {
    RETURN_IF_ERROR(check_group());
    HOLDFAST_TRY(const auto data_plan, check_nodes());
    if (!service_.is_online) RETURN_IF_ERROR(check_address());
    RETURN_IF_ERROR(show_and_ask(
        plan_of_move(data_plan, clients),
        service_.is_online
            ? fmt::format("{} keeps running on {}", service_.unit, local())
            : service_.unit + " will be down until the data is copied and the group has started"));
    if (options_.dry_run) return {};
    RETURN_IF_ERROR(check_group());
    HOLDFAST_TRY(result_["filesystems"], mount_storage(context_, client_, service_.group));
    // The contents and the exact free space of the disk are known only now, still before the outage.
    HOLDFAST_TRY(auto checked, steps_.run(local(), "check", "0"));
    if (checked["plan"] != data_plan)
      say("The disk has a valid earlier copy. The new plan is: " + checked["plan"]);
    RETURN_IF_ERROR(check_group());
    say(fmt::format("To return to the original data and configuration, run: holdfast group prepare {} --undo",
                    shell_word(service_.group)));
    auto port = switch_over();
    if (!port) {
      if (!service_.is_online)
        append_item(port.error().hint, ". ",
                    "The service may be down until you repeat the command, or use --undo");
      return fail(port.error());
    }
    if (!standby_result_) {
      append_item(
          standby_result_.error().hint, ". ",
          fmt::format(
              "The group is online on {}, but the other node cannot take over until you repeat the command",
              local()));
      return standby_result_;
    }
    RETURN_IF_ERROR(steps_.run(service_.nodes.back(), "probe", *port));
    result_["tested_from"] = service_.nodes.back();
    say(fmt::format("Connected from {} to {}, port {}", service_.nodes.back(), service_.address, *port));
    // A running service publishes the checksums of its changed files only later.
    if (const Status ready = service_.is_online ? Status() : await_readiness(); !ready)
      warn(ready.error().text());
    say(fmt::format("Group '{}' is online on {}", service_.group, local()));
    return {};
  }

  Status undo() {
    HOLDFAST_TRY(auto reports, steps_.run_everywhere("check_undo"));
    std::vector<std::string> plan{fmt::format("Take group '{}' offline.", service_.group)};
    for (auto& values : reports)
      if (values.contains("plan")) plan.push_back(values["plan"]);
    if (plan.size() == 1) return fail(ErrorCode::not_found, "no node has changes of --move-data to undo");
    RETURN_IF_ERROR(show_and_ask(
        plan,
        "The service returns to its old data. All changes since the copy stay only on the shared disk"));
    if (options_.dry_run) return {};
    HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
    RETURN_IF_ERROR(check_no_maintenance(status, service_));
    RETURN_IF_ERROR(send_command(context_, client_, api::Command::GROUP_OFFLINE, service_.group));
    RETURN_IF_ERROR(steps_.run_everywhere("restore"));
    RETURN_IF_ERROR(steps_.run_everywhere("restart"));
    say(fmt::format("{} uses its original data again. Group '{}' is offline, and its disk keeps its contents",
                    service_.unit, service_.group));
    return {};
  }

  const Json& result() const { return result_; }

 private:
  const std::string& local() const { return service_.nodes.front(); }

  void say(const std::string& text) {
    if (!context_.json) context_.out << in_one_line(text) << std::endl;
  }

  void warn(const std::string& text) {
    result_["warnings"].push_back(text);
    if (!context_.json) print_warning(context_, text);
  }

  // Without a new check, the status would show the problems of the old configuration for another 20 s.
  // Returns when the status has the results, so that it tells the user whether the service is protected.
  Status await_readiness() {
    // The owner must first publish the needs of the service, because they invalidate earlier checks.
    HOLDFAST_TRY(const auto started, client_.overview(service_timeout));
    if (const auto* group = client::find_named(started.groups(), service_.group)) {
      const ops::Recheck recheck(context_, *group);
      if (!recheck.problem().empty()) warn(recheck.problem());
      RETURN_IF_ERROR(recheck.await(client_, service_.resource));
    }
    const auto concerns_service = [&](const auto& problem) {
      return core::resource_of(problem) == service_.resource;
    };
    for (const auto& node : service_.nodes) {
      HOLDFAST_TRY(auto client, connect_to(context_, node));
      HOLDFAST_TRY(const auto found, run_node_preflight(client, node, ""));
      for (const auto& problem : found.readiness_problems())
        if (concerns_service(problem))
          return fail(ErrorCode::busy, fmt::format("Node {} is not ready: {}", node, text_of(problem)));
    }
    const auto is_outdated = [&](const auto& node) {
      return std::ranges::any_of(node.readiness_problems(), concerns_service);
    };
    const auto is_pending = [&](const api::Warning& finding) {
      return finding.code() == core::finding::being_checked && finding.group() == service_.group;
    };
    for (const Instant deadline = uptime_now() + readiness_timeout; uptime_now() < deadline;) {
      HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
      if (std::ranges::none_of(status.nodes(), is_outdated) &&
          std::ranges::none_of(status.findings(), is_pending))
        break;
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    return {};
  }

  // Holdfast must neither start nor move the service during the steps.
  Status check_group() {
    HOLDFAST_TRY(const auto status, client_.status(service_timeout));
    HOLDFAST_TRY(const auto current, find_service(status, service_.group));
    const auto& group = *client::find_named(status.groups(), service_.group);
    if (current.is_online != service_.is_online || current.mount_point != service_.mount_point)
      return fail(ErrorCode::conflict, "the group has changed since the question", 0, "Repeat the command");
    RETURN_IF_ERROR(check_no_maintenance(status, service_));
    if (group.state_text() == "Offline") return {};
    if (group.state_text() != "Online" && group.state_text() != "PartialOnline")
      return fail(ErrorCode::busy, "the state of the group is " + group.state_text(), 0,
                  "First run: holdfast group offline " + shell_word(group.name()));
    if (group.owner() == local()) return {};
    return fail(ErrorCode::busy, "the group runs on " + group.owner(), 0,
                service_.is_online ? "Run this command on " + group.owner()
                                   : "First run: holdfast group offline " + shell_word(group.name()));
  }

  // The address starts only during the outage.
  Status check_address() {
    HOLDFAST_TRY(const auto found, run_node_preflight(client_, local(), service_.group));
    for (const auto& problem : found.readiness_problems())
      if (problem.resource() == service_.address_resource)
        return fail(ErrorCode::conflict,
                    fmt::format("the virtual IP cannot start on {}: {}", local(), problem.why()), 0,
                    fmt::format("Correct it with: holdfast resource set {} Address=ADDRESS",
                                shell_word(service_.address_resource)));
    return {};
  }

  // Returns the line of the plan that describes the data.
  Result<std::string> check_nodes() {
    HOLDFAST_TRY(auto reports, steps_.run_everywhere("check", std::to_string(service_.disk_bytes)));
    for (size_t i = 1; i < reports.size(); ++i)
      for (const auto& [key, subject, hint] :
           {std::tuple{"ids", "user and group ids",
                       "Change the ids as " HOLDFAST_DOC_DIR "/troubleshooting/README.md describes"},
            std::tuple{"version", "versions", "Install the same version on every node"},
            std::tuple{"port", "ports", "Set the same port in the configuration of every node"}})
        if (reports[i][key] != reports[0][key])
          return fail(ErrorCode::conflict,
                      fmt::format("the {} differ: {} on {}, but {} on {}", subject, reports[0][key], local(),
                                  reports[i][key], service_.nodes[i]),
                      0, hint);
    return reports[0]["plan"];
  }

  std::vector<std::string> plan_of_move(const std::string& data_plan, const std::string& clients) const {
    std::vector<std::string> plan;
    if (service_.is_online)
      plan = {fmt::format("Stop {} on the other nodes, and keep it from starting at boot.", service_.unit)};
    else
      plan = {
          fmt::format("Mount the shared disk on {}. Format it first if it is empty.", service_.mount_point),
          fmt::format("Stop {} on {}, and keep it from starting at boot.", service_.unit,
                      join(service_.nodes)),
          data_plan};
    plan.push_back(fmt::format("Configure each node to use the shared data, and to listen on {} too.",
                               service_.address));
    if (!clients.empty()) plan.push_back(fmt::format("Let clients in {} log in with a password.", clients));
    plan.push_back(fmt::format("Bring the group online, and connect to it from {}.", service_.nodes.back()));
    return plan;
  }

  // Returns the running groups that stop because of Requires or SameNodeAs.
  Result<std::string> stopped_groups() {
    HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
    const auto* group = client::find_named(status.groups(), service_.group);
    if (!options_.undo && group != nullptr && group->owner() == local()) return std::string();
    api::WhatIf supposed;
    api::Command& command = *supposed.add_commands();
    command.set_verb(options_.undo ? api::Command::GROUP_OFFLINE : api::Command::GROUP_MOVE);
    command.set_object(service_.group);
    if (!options_.undo) command.set_target(local());
    HOLDFAST_TRY(const auto preview, client_.what_if(supposed, service_timeout));
    return join(preview.stopped());
  }

  Status show_and_ask(const std::vector<std::string>& plan, std::string consequence) {
    HOLDFAST_TRY(const auto stopped, stopped_groups());
    if (!stopped.empty()) consequence += ". This also stops the groups " + in_one_line(stopped);
    result_ = {
        {"group", service_.group}, {"plan", plan}, {"consequence", consequence}, {"warnings", Json::array()}};
    say("Plan:");
    for (size_t i = 0; i < plan.size(); ++i) say(fmt::format("  {}. {}", i + 1, plan[i]));
    if (options_.dry_run || context_.yes) say(consequence);
    if (options_.dry_run)
      say("Dry run: nothing was changed");
    else if (confirm(context_, consequence) != exit_ok)
      return fail(ErrorCode::cancelled, "not confirmed");
    return {};
  }

  Status configure_standby(const std::string& node, const std::string& local_checksum) {
    HOLDFAST_TRY(auto values, steps_.run(node, "configure"));
    if (values["config"] == local_checksum) return {};
    warn(fmt::format(
        "The configuration files of {} and {} differ, so clients may fail after a failover. Compare and "
        "copy the files with: holdfast group copy-config {}",
        local(), node, shell_word(service_.group)));
    return {};
  }

  // Returns the port of the service.
  Result<std::string> switch_over() {
    // This node stops last, which shortens the outage.
    for (auto node = service_.nodes.rbegin(); node != service_.nodes.rend(); ++node)
      RETURN_IF_ERROR(steps_.run(*node, "stop"));
    if (!service_.is_online) {
      say(fmt::format("Stopped {}. Preparing the data on {}", service_.unit, service_.mount_point));
      RETURN_IF_ERROR(steps_.run(local(), "copy"));
    }
    // This node is first, so no other node can use the copy while this node can still use the original.
    HOLDFAST_TRY(auto own, steps_.run(local(), "configure"));
    for (size_t i = 1; i < service_.nodes.size(); ++i)
      if (Status done = configure_standby(service_.nodes[i], own["config"]); !done)
        standby_result_ = std::move(done);
    // DataDirectoryCommand keeps an unconfigured standby from starting on its old data.
    if (!standby_result_ && service_.data_directory_command.empty()) return fail(standby_result_.error());
    if (standby_result_)
      say(fmt::format("Configured {}. Each node keeps its previous files in {}", join(service_.nodes),
                      own["saved"]));
    RETURN_IF_ERROR(send_command(context_, client_, api::Command::GROUP_ONLINE, service_.group));
    HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
    if (const auto* group = client::find_named(status.groups(), service_.group);
        group == nullptr || group->owner() != local())
      return fail(ErrorCode::conflict, "the group has left this node during its start", 0,
                  "Show the cause with: holdfast why group " + shell_word(service_.group));
    return own["port"];
  }

  Context& context_;
  client::Client& client_;
  const Options& options_;
  const Service& service_;
  const Steps& steps_;
  Json result_;
  Status standby_result_;  // A failed standby must not prolong the outage, so its error is reported last.
};

}  // namespace

Status move_data(Context& context, client::Client& client, const Options& options) {
  if (!context.environment.is_root())
    return fail(ErrorCode::permission, "only root can move the data of a service");
  HOLDFAST_TRY(const auto clients, parse_clients(options.parameters));
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  HOLDFAST_TRY(const auto service, find_service(status, options.group));
  RETURN_IF_ERROR(check_no_maintenance(status, service));

  const std::string lock_path = fmt::format("/run/holdfast-prepare-{}.lock", stable_id(options.group));
  const Descriptor lock(open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (lock.get() < 0) return file_error("open", lock_path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::busy, "another command is preparing the group", 0,
                "Wait until that command has finished");

  const Remote remote(context, options.ssh);
  Steps steps(context, remote, service, clients);
  RETURN_IF_ERROR(steps.load());
  RETURN_IF_ERROR(check_ssh(remote, status, service));
  DataMove operation(context, client, options, service, steps);
  RETURN_IF_ERROR(options.undo ? operation.undo() : operation.move(clients));
  if (context.json) print_json(context.out, operation.result());
  return {};
}

}  // namespace holdfast::cli::prepare
