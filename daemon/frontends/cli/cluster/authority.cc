// Implements `holdfast cluster authority`, which shows the nodes with the CA key and replaces the CA.
#include <iostream>
#include <nlohmann/json.hpp>

#include "base/time/clock.h"
#include "frontends/cli/cluster/new_node.h"
#include "frontends/cli/common/actions.h"
#include "model/database/authority_step.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "pki/pki.h"

namespace holdfast::cli {
namespace {

constexpr uint64_t level_of_replacement = 3;
constexpr Duration ca_poll_interval = Duration::milliseconds(500);

struct State {
  bool replacing = false;
  std::vector<std::string> having;
  std::vector<std::string> steps;  // The progress of a replacement, with one line for each node.
};

Result<State> read_state(client::Client& client) {
  static constexpr const char* texts[] = {"has not received the new CA yet",
                                          "trusts the old CA and the new CA",
                                          "has a certificate from the new CA", "trusts only the new CA"};
  static_assert(std::size(texts) == static_cast<size_t>(core::AuthorityStep::believes_new) + 1);
  HOLDFAST_TRY(const auto cluster, read_database(client, "cluster", 1));
  HOLDFAST_TRY(const auto tree, read_database(client, "nodes"));
  State out;
  out.replacing = !cluster.get("cluster", core::cluster::NextAuthority).empty();
  for (const auto& node : core::all_nodes(tree)) {
    if (tree.get(node.key, core::node::HasAuthorityKey)) out.having.push_back(node.name);
    if (out.replacing && !tree.get(node.key, core::node::Fingerprint).empty())
      out.steps.push_back(
          node.name + " " +
          texts[std::min<uint64_t>(tree.get(node.key, core::node::AuthorityStep), std::size(texts) - 1)]);
  }
  return out;
}

Status begin_replacement(const Context& c, client::Client& client) {
  HOLDFAST_TRY(const auto config, load_node_config(c.config_path));
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  if (status.cluster_id() != config.cluster_id || status.node_name() != config.node_name)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot replace the CA: {} does not belong to the answering node '{}'",
                            c.config_path, status.node_name()),
                0, "Run the command on a node where holdfastd is running");
  if (status.functional_level() < level_of_replacement)
    return fail(
        ErrorCode::version,
        fmt::format("Cannot replace the CA: the cluster needs functional level {}", level_of_replacement), 0,
        "Upgrade all nodes, then run: holdfast cluster upgrade");
  HOLDFAST_TRY(const auto tree, read_database(client, "nodes"));
  HOLDFAST_TRY(const auto settings, read_database(client, "cluster", 1));
  const core::Value* begun = settings.find_value("cluster", core::cluster::NextAuthority);
  core::Edit edit;
  edit.require_equal("cluster", core::cluster::NextAuthority, begun != nullptr ? *begun : core::Value());
  for (const auto& node : status.nodes()) {
    const std::string key = core::node_path(NodeId{node.id()});
    if (node.state_text() == "Down" && !tree.get(key, core::node::Fingerprint).empty())
      return fail(
          ErrorCode::busy,
          fmt::format("Cannot replace the CA: node '{}' is down, and all nodes must take part", node.name()),
          0, fmt::format("Start the node, or remove it with: holdfast node evict {}", node.name()));
    edit.unset(key, core::node::AuthorityStep).unset(key, core::node::HasAuthorityKey);
  }
  HOLDFAST_TRY(const auto next,
               pki::create_authority(config.cluster_name, config.cluster_id, authority_days));
  RETURN_IF_ERROR(
      write_config_file(next.private_key_pem, config.tls_dir + "/" + pki::next_authority_key_file));
  edit.set("cluster", core::cluster::NextAuthority, next.certificate_pem);
  RETURN_IF_ERROR(client.transact(edit.done(), "replace the CA", service_timeout));
  return {};
}

Result<State> replace(const Context& c, client::Client& client) {
  RETURN_IF_ERROR(begin_replacement(c, client));
  for (const Instant until = uptime_now() + Duration::seconds(c.wait_seconds);; sleep_for(ca_poll_interval)) {
    HOLDFAST_TRY(State state, read_state(client));
    if (!state.replacing || c.wait_seconds == 0) return state;
    if (uptime_now() >= until)
      return fail(
          ErrorCode::timeout,
          fmt::format("The replacement of the CA did not finish within {} s, and continues in the background",
                      c.wait_seconds),
          0, "Show its progress with: holdfast cluster authority");
  }
}

}  // namespace

int cluster_authority(Context& c, const AuthorityOptions& o) {
  if (o.replace)
    if (int no = confirm(c, "This invalidates all copies of authority.key and all unused join tokens"))
      return no;
  auto client = connect(c, o.replace ? Whom::here : Whom::member);
  if (!client) return report_service(c, client.error());
  const auto state = o.replace ? replace(c, *client) : read_state(*client);
  if (!state) return report_service(c, state.error());
  if (state->having.empty() && !state->replacing)
    return report(c, {ErrorCode::not_found, 0, "Cannot find the CA key: no node reports that it has the key",
                      "Below functional level 3, run 'holdfast cluster upgrade' first. If the key is lost, "
                      "run: holdfast cluster authority --replace"});
  if (c.json) {
    print_json(c.out, Json{{"nodes", state->having}, {"replacing", state->replacing}});
    return exit_ok;
  }
  if (o.replace && !state->replacing)
    c.out << "Replaced the CA. Keep a copy of this node's authority.key in a safe place. These nodes have "
             "the key:\n";
  for (const auto& name : state->having) c.out << in_one_line(name) << "\n";
  if (state->replacing) c.out << "The CA is being replaced:\n";
  for (const auto& step : state->steps) c.out << "  " << in_one_line(step) << "\n";
  if (state->having.size() == 1 && !state->replacing)
    c.out << "If another node is up, it receives a copy of the CA key within a minute.\n";
  return exit_ok;
}

}  // namespace holdfast::cli
