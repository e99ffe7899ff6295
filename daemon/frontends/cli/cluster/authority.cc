// `holdfast cluster authority`: who has the key that signs certificates, and a new one in its place.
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
  std::vector<std::string> steps;  // of a replacement, one line a node
};

Result<State> read_state(client::Client& client) {
  static constexpr const char* texts[] = {"does not know of it yet", "believes the old and the new one",
                                          "has a certificate of the new one", "believes the new one alone"};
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
                fmt::format("{} is not of node '{}', which answers", c.config_path, status.node_name()), 0,
                "type it on a node whose service runs");
  if (status.functional_level() < level_of_replacement)
    return fail(ErrorCode::version, fmt::format("that needs functional level {}", level_of_replacement), 0,
                "'holdfast cluster upgrade', once every node runs this release");
  HOLDFAST_TRY(const auto tree, read_database(client, "nodes"));
  core::Edit edit;
  for (const auto& node : status.nodes()) {
    const std::string key = core::node_path(NodeId{node.id()});
    if (node.state_text() == "Down" && !tree.get(key, core::node::Fingerprint).empty())
      return fail(ErrorCode::busy, "node '" + node.name() + "' is down, and every node has to take part", 0,
                  "start it, or 'holdfast node evict " + node.name() + "'");
    edit.unset(key, core::node::AuthorityStep).unset(key, core::node::HasAuthorityKey);
  }
  HOLDFAST_TRY(const auto next,
               pki::create_authority(config.cluster_name, config.cluster_id, authority_days));
  RETURN_IF_ERROR(
      write_config_file(next.private_key_pem, config.tls_dir + "/" + pki::next_authority_key_file));
  edit.set("cluster", core::cluster::NextAuthority, next.certificate_pem);
  RETURN_IF_ERROR(client.transact(edit.done(), "the certificate authority is replaced", service_timeout));
  return {};
}

Result<State> replace(const Context& c, client::Client& client) {
  RETURN_IF_ERROR(begin_replacement(c, client));
  for (const Instant until = boottime_now() + Duration::seconds(c.wait_seconds);;
       sleep_for(ca_poll_interval)) {
    HOLDFAST_TRY(State state, read_state(client));
    if (!state.replacing || c.wait_seconds == 0) return state;
    if (boottime_now() >= until)
      return fail(ErrorCode::timeout,
                  fmt::format("the authority was not replaced within {} s", c.wait_seconds), 0,
                  "it goes on; 'holdfast cluster authority' tells how far each node is");
  }
}

}  // namespace

int cluster_authority(Context& c, const AuthorityOptions& o) {
  if (o.replace)
    if (int no =
            confirm(c, "Copies of authority.key and tokens of 'holdfast node add' are of no use after this"))
      return no;
  auto client = connect(c, o.replace ? Whom::here : Whom::member);
  if (!client) return report_service(c, client.error());
  const auto state = o.replace ? replace(c, *client) : read_state(*client);
  if (!state) return report_service(c, state.error());
  if (state->having.empty() && !state->replacing)
    return report(c, {ErrorCode::not_found, 0, "no node says that it has the authority's key",
                      "nodes say so from functional level 3 on ('holdfast cluster upgrade'); if it is lost: "
                      "'holdfast cluster authority --replace'"});
  if (c.json) {
    print_json(c.out, Json{{"nodes", state->having}, {"replacing", state->replacing}});
    return exit_ok;
  }
  if (o.replace && !state->replacing)
    c.out
        << "The authority is replaced. Keep a copy of this node's authority.key in a safe place. It is on:\n";
  for (const auto& name : state->having) c.out << in_one_line(name) << "\n";
  if (state->replacing) c.out << "It is being replaced:\n";
  for (const auto& step : state->steps) c.out << "  " << in_one_line(step) << "\n";
  if (state->having.size() == 1 && !state->replacing)
    c.out << "Another node gets a copy within a minute, if there is one that is up.\n";
  return exit_ok;
}

}  // namespace holdfast::cli
