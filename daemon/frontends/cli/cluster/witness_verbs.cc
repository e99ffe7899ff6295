#include "frontends/cli/cluster/witness_verbs.h"

#include <nlohmann/json.hpp>
#include <ostream>

#include "base/io/file_io.h"
#include "base/time/clock.h"
#include "base/witness_name.h"
#include "iscsi/block/disk_name.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "witness/client/connection.h"

namespace holdfast::cli {
namespace {

constexpr Duration witness_call_timeout = Duration::seconds(10);
constexpr const char* witness_trust_text =
    "The administrator of a witness is trusted, and can read and change the cluster database.";

Result<witness::Reply> ask_local_witness(const std::string& dir, witness::Request::Kind kind,
                                         const std::string& cluster_id = "") {
  const Instant deadline = uptime_now() + witness_call_timeout;
  HOLDFAST_TRY(auto connection,
               witness::Connection::open_local(dir.empty() ? witness::default_directory : dir, deadline));
  witness::Request request = witness::request_of(kind);
  request.mutable_cluster()->set_id(cluster_id);
  return connection.call(request, deadline);
}

Result<std::string> join_witness(const Context& context, const NodeConfig& config, const std::string& text) {
  HOLDFAST_TRY(const auto token, witness::Token::parse(text));
  RETURN_IF_ERROR(witness::Connection::join(config, token, uptime_now() + witness_call_timeout));
  if (!context.json) context.out << witness_trust_text << "\n";
  return token.device;
}

bool has_witness_unit(const Context& context, const NodeConfig& config) {
  return context.environment.has_systemd() &&
         config.tls_dir.starts_with(std::string(default_config_dir) + "/");
}

Status control_witness_unit(const Context& context, const char* verb) {
  const auto result =
      context.environment.run({"systemctl", verb, "holdfast-witness.service"}, Duration::seconds(120));
  if (result.exit_code == 0) return {};
  return fail(ErrorCode::io,
              fmt::format("Cannot {} holdfast-witness: {}", verb, result.output.substr(0, 400)), 0,
              "Read the log with: journalctl -u holdfast-witness -n 50");
}

}  // namespace

int witness_token(Context& context, const WitnessOptions& options) {
  if (!check_ip_address(options.address))
    return report(context,
                  {ErrorCode::invalid_argument, 0,
                   fmt::format("Cannot create a token: '{}' is not a routable IP address", options.address),
                   "Specify the IPv4 or IPv6 address at which the nodes reach this machine"});
  const auto reply = ask_local_witness(options.dir, witness::Request::TOKEN);
  if (!reply) return report(context, fail("Cannot create a token", reply.error()).error());
  const witness::OutsideName name{{options.address, static_cast<uint16_t>(reply->port())},
                                  witness::pin_of(reply->fingerprint())};
  const std::string token = witness::Token{name.text(), reply->secret()}.text();
  if (context.json)
    print_json(context.out, Json{{"token", token}, {"device", name.text()}});
  else
    context.out << fmt::format(
        "{}\nThe token admits one cluster, and is valid for one hour. Run on a node:\n  holdfast witness "
        "join {}\n",
        witness_trust_text, token);
  return exit_ok;
}

int witness_join(Context& context, const WitnessOptions& options) {
  const auto device = load_node_config(context.config_path).and_then([&](const NodeConfig& config) {
    return read_word(context, options.token).and_then([&](const std::string& token) {
      return join_witness(context, config, token);
    });
  });
  if (!device) return report(context, fail("Cannot join the witness", device.error()).error());
  if (context.json)
    print_json(context.out, Json{{"done", true}, {"device", *device}});
  else
    context.out << fmt::format(
        "All nodes can now use this witness:\n  {}\nNext: holdfast quorum set DEVICE...\n", *device);
  return exit_ok;
}

int witness_list(Context& context, const WitnessOptions& options) {
  const auto reply = ask_local_witness(options.dir, witness::Request::LIST);
  if (!reply) return report(context, fail("Cannot list the clusters of the witness", reply.error()).error());
  Json clusters = Json::array();
  std::string lines;
  for (const auto& cluster : reply->clusters()) {
    clusters.push_back({{"cluster_id", cluster.id()}, {"cluster_name", cluster.name()}});
    lines += fmt::format("{}  {}\n", cluster.id(), cluster.name());
  }
  if (context.json)
    print_json(context.out, Json{{"clusters", clusters}});
  else
    context.out << (lines.empty() ? "This witness serves no cluster.\n" : lines);
  return exit_ok;
}

int witness_remove(Context& context, const WitnessOptions& options) {
  if (const int no = confirm(context, fmt::format("This deletes the data of cluster {}. If the cluster still "
                                                  "needs this witness, it loses its quorum",
                                                  options.cluster_id)))
    return no;
  if (const auto reply = ask_local_witness(options.dir, witness::Request::REMOVE, options.cluster_id); !reply)
    return report(context,
                  fail(fmt::format("Cannot remove cluster {}", options.cluster_id), reply.error()).error());
  if (context.json)
    print_json(context.out, Json{{"done", true}});
  else
    context.out << fmt::format("Removed cluster {}.\n", options.cluster_id);
  return exit_ok;
}

Result<std::string> first_quorum_device(const std::string& given, const std::string& node_name) {
  if (given.starts_with(witness::Token::prefix))
    return witness::Token::parse(given).transform([](const auto& token) { return token.device; });
  if (!is_file_witness(given)) return disk::name_for_every_boot(given);
  if (node_of_witness(given) == node_name) return given;
  return fail(
      ErrorCode::invalid_argument, fmt::format("a new cluster has no access to witness {}", given), 0,
      fmt::format("Use --quorum node:{}, or --quorum TOKEN with a token from 'holdfast witness token'",
                  node_name));
}

Status prepare_first_witness(const Context& context, const NodeConfig& config, const std::string& given) {
  if (given.starts_with(witness::Token::prefix))
    return join_witness(context, config, given).transform([](const auto&) {});
  return has_witness_unit(context, config) ? control_witness_unit(context, "start") : Status();
}

std::string own_witness_data(const NodeConfig& config) {
  return witness::local_directory(config) + "/" + config.cluster_id;
}

Status remove_own_witness(const Context& context, const NodeConfig& config) {
  const std::string dir = witness::local_directory(config);
  if (const auto removed = ask_local_witness(dir, witness::Request::REMOVE, config.cluster_id); !removed)
    return removed.error().code == ErrorCode::unreachable ? remove_tree(own_witness_data(config))
                                                          : fail(removed.error());
  HOLDFAST_TRY(const auto left, ask_local_witness(dir, witness::Request::LIST));
  return left.clusters().empty() && has_witness_unit(context, config) ? control_witness_unit(context, "stop")
                                                                      : Status();
}

}  // namespace holdfast::cli
