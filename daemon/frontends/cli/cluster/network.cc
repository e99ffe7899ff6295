// A change of the networks must never separate the nodes. So each verb relies on a network that works, and
// takes back new addresses that do not work.
#include "frontends/cli/cluster/network.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <ostream>
#include <thread>

#include "base/time/clock.h"
#include "base/witness_name.h"
#include "holdfast/named.h"
#include "model/configuration/expected.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "pki/tls_client.h"
#include "witness/client/connection.h"

namespace holdfast::cli {
namespace {

using NodeAddresses = std::map<std::string, std::string>;  // by node name

// A new network that works carries heartbeats within one interval.
constexpr Duration network_trial = Duration::seconds(5);
constexpr Duration network_poll = Duration::milliseconds(100);
// Carries the new addresses while the only network is renumbered.
constexpr const char* trial_network = "renumbering";

Result<NodeAddresses> parse_node_addresses(const std::vector<std::string>& words) {
  NodeAddresses out;
  for (const auto& word : words) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos || equals == 0)
      return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse '{}': expected NODE=ADDRESS", word),
                  0, "Write for example n1=192.0.2.11");
    HOLDFAST_TRY(const auto parsed, parse_network_address("network" + word.substr(equals)));
    if (!out.emplace(word.substr(0, equals), parsed.address).second)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot parse '{}': the node already has an address in this command", word));
  }
  return out;
}

NodeAddresses addresses_on(const api::Status& status, const std::string& network) {
  NodeAddresses out;
  for (const auto& node : status.nodes())
    for (const auto& entry : node.addresses())
      if (entry.starts_with(network + "=")) out[node.name()] = entry.substr(network.size() + 1);
  return out;
}

api::Command network_command(api::Command::Verb verb, const std::string& network,
                             const NodeAddresses& addresses, bool force) {
  api::Command command;
  command.set_verb(verb);
  command.set_object(network);
  command.set_force(force);
  for (const auto& [node, address] : addresses) {
    api::Property* property = command.add_properties();
    property->set_name(node);
    property->set_value(address);
  }
  return command;
}

class NetworkChange {
 public:
  NetworkChange(client::Client& client, const NetworkOptions& options) : client_(client), options_(options) {}

  Result<api::Response> add(const NodeAddresses& addresses) { return add_and_try(options_.name, addresses); }

  Result<api::Response> set(const NodeAddresses& addresses) {
    const auto command = network_command(api::Command::NETWORK_SET, options_.name, addresses, options_.force);
    if (options_.force) return client_.command(command, service_timeout);
    HOLDFAST_TRY(const auto status, validate(command));
    const NodeAddresses before = addresses_on(status, options_.name);
    const auto changed = std::ranges::count_if(before, [&](const auto& old) {
      return addresses.contains(old.first) && addresses.at(old.first) != old.second;
    });
    if (changed == 0 && client::find_named(status.networks(), trial_network) == nullptr)
      return client_.command(command, service_timeout);
    if (addresses_on(status, trial_network) == addresses) return finish_renumbering(command);
    if (before.size() == 1 || has_other_network(status))
      return run_and_try(command, network_command(api::Command::NETWORK_SET, options_.name, before, true));
    if (changed != std::ssize(before)) return no_other_network("change some addresses on");
    RETURN_IF_ERROR(add_and_try(trial_network, addresses));
    return finish_renumbering(command);
  }

  Result<api::Response> remove(const NodeAddresses& /*addresses*/) {
    const auto command = network_command(api::Command::NETWORK_REMOVE, options_.name, {}, options_.force);
    HOLDFAST_TRY(const auto status, validate(command));
    if (!options_.force && status.nodes_size() > 1 && !has_other_network(status))
      return no_other_network("remove");
    return client_.command(command, service_timeout);
  }

 private:
  // Returns the current status, unless holdfastd would refuse the command.
  Result<api::Status> validate(const api::Command& command) {
    HOLDFAST_TRY(auto status, client_.overview(service_timeout));
    api::Apply dry_run;
    dry_run.set_only_judge(true);
    if (command.verb() == api::Command::NETWORK_SET && !addresses_on(status, trial_network).empty())
      *dry_run.add_commands() = network_command(api::Command::NETWORK_REMOVE, trial_network, {}, true);
    *dry_run.add_commands() = command;
    RETURN_IF_ERROR(client_.apply(dry_run, service_timeout));
    return status;
  }

  // Heartbeats use UDP, so a network can be up while a firewall blocks the updates or the witnesses.
  Status probe_tcp(const api::Status& status, const std::string& network) {
    HOLDFAST_TRY(const auto nodes, read_database(client_, "nodes"));
    for (const auto& [name, address] : addresses_on(status, network)) {
      const api::NodeStatus& node = *client::find_named(status.nodes(), name);
      if (node.state_text() == "Down" || node.id() == status.node_id()) continue;
      std::vector ports{static_cast<uint16_t>(
          nodes.number(core::node_path(NodeId{node.id()}), core::node::Port, default_port))};
      for (const auto& member : status.quorum().witnesses())
        if (node_of_witness(member.device()) == name && member.state() == "current")
          ports.push_back(witness::witness_port);
      for (const uint16_t port : ports)
        RETURN_IF_ERROR(pki::TlsClient::probe(host_port(address, port), uptime_now() + network_trial));
    }
    return {};
  }

  // May set `problem_` if the result is false.
  bool is_usable(const api::Status& status, const api::NetworkStatus& network) {
    if (network.state() != "up") return false;
    const Status probed = probe_tcp(status, network.name());
    problem_ = probed ? "" : probed.error().text();
    return probed.has_value();
  }

  bool has_other_network(const api::Status& status) {
    return std::ranges::any_of(status.networks(), [&](const api::NetworkStatus& network) {
      return network.name() != options_.name && is_usable(status, network);
    });
  }

  std::unexpected<Error> no_other_network(const char* action) const {
    return fail(ErrorCode::busy,
                with_reason(fmt::format("Cannot {} network '{}': no other network reaches all nodes", action,
                                        options_.name),
                            problem_),
                0, "Add or repair another network first. Show the networks with: holdfast network list");
  }

  Result<api::Response> add_and_try(const std::string& network, const NodeAddresses& addresses) {
    return run_and_try(network_command(api::Command::NETWORK_ADD, network, addresses, false),
                       network_command(api::Command::NETWORK_REMOVE, network, {}, true));
  }

  // The sockets of the trial network stay open, so no heartbeat is lost.
  Result<api::Response> finish_renumbering(const api::Command& command) {
    HOLDFAST_TRY(const bool works, wait_until_up(trial_network));
    if (!works) return no_other_network("change the addresses on");
    api::Apply both;
    *both.add_commands() = network_command(api::Command::NETWORK_REMOVE, trial_network, {}, false);
    *both.add_commands() = command;
    return client_.apply(both, service_timeout);
  }

  Result<api::Response> run_and_try(const api::Command& command, api::Command undo) {
    HOLDFAST_TRY(auto response, client_.command(command, service_timeout));
    // The undo must not overwrite addresses that another administrator sets during the trial.
    HOLDFAST_TRY(const auto nodes, read_database(client_, "nodes"));
    for (const auto& id : nodes.children("nodes"))
      core::expect_value(nodes, "nodes/" + id, core::node::Addresses, &undo);
    HOLDFAST_TRY(const bool works, wait_until_up(command.object()));
    if (works) return response;
    if (const auto undone = client_.command(undo, service_timeout); !undone)
      return fail(
          fmt::format("Cannot undo the change of network '{}', which does not work", command.object()),
          undone.error());
    return fail(ErrorCode::io,
                fmt::format("Cannot use the new addresses for network '{}': {}. The change was undone",
                            options_.name, problem_),
                0, "Check the addresses and the firewall on each node with: holdfast host check");
  }

  // Sets `problem_` if the result is false.
  Result<bool> wait_until_up(const std::string& name) {
    HOLDFAST_TRY(const auto stored, client_.read_tree("cluster", service_timeout, 1));
    core::Tree tree;
    RETURN_IF_ERROR(tree.load(stored));
    // Heartbeats from the earlier addresses count until they time out.
    const Instant settled = uptime_now() + core::timing_from(tree).heartbeat_timeout + network_poll;
    for (;;) {
      std::this_thread::sleep_for(
          std::chrono::nanoseconds(std::max(network_poll, settled - uptime_now()).ns));
      HOLDFAST_TRY(const auto status, client_.overview(service_timeout));
      const api::NetworkStatus* network = client::find_named(status.networks(), name);
      if (network == nullptr)
        return fail(ErrorCode::conflict,
                    fmt::format("Cannot test network '{}': another command removed it", name));
      problem_ = describe_problem(status, *network);
      if (is_usable(status, *network)) return true;
      if (uptime_now() > settled + network_trial) return false;
    }
  }

  static std::string describe_problem(const api::Status& status, const api::NetworkStatus& network) {
    std::string silent;
    for (const auto& node : status.nodes())
      if (node.id() != status.node_id() && node.state_text() != "Down" &&
          std::ranges::count(network.reachable_nodes(), node.id()) == 0)
        append_item(silent, ", ", node.name());
    if (silent.empty())
      return fmt::format("node '{}' has no working interface with address {}", status.node_name(),
                         network.local_address());
    return fmt::format("node '{}' receives no heartbeats from {}", status.node_name(), silent);
  }

  client::Client& client_;
  const NetworkOptions& options_;
  std::string problem_;
};

int change_network(Context& context, const NetworkOptions& options,
                   Result<api::Response> (NetworkChange::*change)(const NodeAddresses&), const char* done) {
  const auto addresses = parse_node_addresses(options.addresses);
  if (!addresses) return report(context, addresses.error(), exit_usage);
  auto client = connect(context);
  if (!client) return report_service(context, client.error());
  NetworkChange network(*client, options);
  const auto response = (network.*change)(*addresses);
  if (!response) return report_service(context, response.error());
  if (context.json)
    print_json(context.out, command_json(options.name, *response));
  else
    context.out << fmt::format("{} network '{}'\n", done, in_one_line(options.name));
  return exit_ok;
}

}  // namespace

int network_list(Context& context, const NetworkOptions& /*options*/) {
  auto client = connect(context);
  if (!client) return report_service(context, client.error());
  const auto status = client->overview(service_timeout);
  if (!status) return report_service(context, status.error());
  Json list = Json::array();
  Table table({"NETWORK", "STATE", "ADDRESSES"});
  for (const auto& network : status->networks()) {
    const NodeAddresses addresses = addresses_on(*status, network.name());
    list.push_back({{"name", network.name()}, {"state", network.state()}, {"addresses", addresses}});
    std::string text;
    for (const auto& [node, address] : addresses) append_item(text, " ", fmt::format("{}={}", node, address));
    table.row({network.name(), network.state(), text});
  }
  if (context.json)
    print_json(context.out, list);
  else
    table.print(context.out);
  return exit_ok;
}

int network_add(Context& context, const NetworkOptions& options) {
  return change_network(context, options, &NetworkChange::add, "Added");
}

int network_set(Context& context, const NetworkOptions& options) {
  return change_network(context, options, &NetworkChange::set, "Changed the addresses on");
}

int network_remove(Context& context, const NetworkOptions& options) {
  return change_network(context, options, &NetworkChange::remove, "Removed");
}

}  // namespace holdfast::cli
