// node add: a place in the database and a one-time token. The cluster keeps only the hash of the secret in
// it.
#include <charconv>
#include <ctime>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/io/read_file.h"
#include "base/text/plain_name.h"
#include "frontends/cli/common/actions.h"
#include "holdfast/named.h"
#include "ops/session/files.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {

namespace {

// What only nodes with the authority's key have: this one signs the certificate of the new one.
struct Authority {
  NodeConfig config;
  std::string fingerprint;
};

Result<Authority> find_authority(const Context& context) {
  HOLDFAST_TRY(auto config, load_node_config(context.config_path));
  HOLDFAST_TRY(const auto authority, read_file(config.tls_dir + "/authority.pem"));
  if (!exists(config.tls_dir + "/authority.key"))
    return fail(ErrorCode::not_found, "the CA key is not on this node", 0,
                "Run the command on a node with the key. List those nodes with: holdfast cluster authority");
  return Authority{std::move(config), pki::fingerprint(authority)};
}

Result<api::Command> addition_of(const NodeAddOptions& o) {
  if (!is_plain_name(o.name))
    return fail(ErrorCode::invalid_argument, "the name is not allowed", 0,
                "Use 1 to 63 letters, digits, '-', '.', '_'");
  api::Command command;
  command.set_verb(api::Command::NODE_ADD);
  command.set_object(o.name);
  command.set_force(o.force);  // Replaces an unused token.
  auto* addresses = command.add_properties();
  addresses->set_name("Addresses");
  addresses->set_is_list(true);
  for (const auto& text : o.addresses) {
    HOLDFAST_TRY(const auto address, parse_network_address(text));
    addresses->add_list(address.text());
  }
  return command;
}

// Adds the node, or replaces the machine of that name in the same update. Returns the id in `text`.
Result<api::Response> submit(client::Client& client, const api::Command& addition, api::Apply eviction) {
  if (eviction.commands().empty()) return client.command(addition, service_timeout);
  *eviction.add_commands() = addition;
  HOLDFAST_TRY(auto response, client.apply(eviction, service_timeout));
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  if (const auto* node = client::find_named(status.nodes(), addition.object()))
    response.set_text(std::to_string(node->id()));
  return response;
}

int add_node(Context& context, const NodeAddOptions& o, const api::Apply& eviction) {
  auto refuse = [&](Error error, int code) {
    error.message = fmt::format("Cannot add node '{}': {}", o.name, error.message);
    return report(context, error, code);
  };
  auto addition = addition_of(o);
  if (!addition) return refuse(addition.error(), exit_usage);
  api::Command& command = *addition;
  const auto authority = find_authority(context);
  if (!authority) return refuse(authority.error(), exit_failed);
  const NodeConfig& config = authority->config;

  pki::Token token;
  token.secret = pki::random_token_secret();
  token.node_name = o.name;
  token.cluster_id = config.cluster_id;
  token.authority_fingerprint = authority->fingerprint;
  token.expires_unix = context.environment.unix_time() + int64_t{60} * o.valid_minutes;
  // Most others cannot sign, so this node's addresses are of use.
  for (const auto& n : config.networks) token.addresses.push_back(host_port(n.address, n.port));
  auto add = [&](const char* name, const std::string& value) {
    auto* p = command.add_properties();
    p->set_name(name);
    p->set_value(value);
  };
  add("EnrollmentHash", pki::hash_secret(token.secret));
  add("EnrollmentExpires", std::to_string(token.expires_unix * 1000));  // the database counts milliseconds

  auto client = connect(context, Whom::here);  // the token leads the new node to this service
  if (!client) return report_service(context, client.error());
  auto response = submit(*client, command, eviction);
  if (!response) return report_service(context, response.error());
  const std::string& id = response->text();
  auto [end, bad] = std::from_chars(id.data(), id.data() + id.size(), token.node.value);
  if (bad != std::errc() || end != id.data() + id.size() || token.node.is_none())
    return refuse({ErrorCode::internal, 0, fmt::format("holdfastd returned the invalid node id '{}'", id),
                   "Check whether the node was added: holdfast node list"},
                  exit_failed);
  std::string text = pki::encode_token(token);
  if (context.json) {
    print_json(context.out, Json{{"done", true},
                                 {"node_name", o.name},
                                 {"node_id", token.node.value},
                                 {"token", text},
                                 {"expires_unix", token.expires_unix},
                                 {"command", fmt::format("holdfast cluster join {}", text)}});
    return exit_ok;
  }
  time_t expires = static_cast<time_t>(token.expires_unix);
  tm local{};
  localtime_r(&expires, &local);
  char when[32];
  strftime(when, sizeof when, "%F %T", &local);
  context.out << fmt::format(
      "Added node '{}' (id {}). Before {}, run this command as root on that host:\n\n  holdfast cluster join "
      "{}\n\nKeep the token secret until it has been used.\n",
      o.name, token.node.value, when, text);
  if (!response->message().empty()) context.out << in_one_line(response->message()) << "\n";
  return exit_ok;
}

}  // namespace

int node_add(Context& context, const NodeAddOptions& o) {
  return add_node(context, o, {});
}

int node_replace(Context& context, const NodeAddOptions& typed) {
  const auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot replace node '{}': {}", typed.name, error.message);
    return report(context, error);
  };
  // Before anything is taken away.
  if (const auto authority = find_authority(context); !authority) return refuse(authority.error());
  auto client = connect(context, Whom::here);
  if (!client) return report_service(context, client.error());
  const auto status = client->status(service_timeout);
  if (!status) return report_service(context, status.error());
  const auto* node = client::find_named(status->nodes(), typed.name);
  if (!node)
    return refuse({ErrorCode::not_found, 0, "the node does not exist",
                   fmt::format("If the node was already evicted, run: holdfast node add {}", typed.name)});
  NodeAddOptions o = typed;
  if (o.addresses.empty()) o.addresses.assign(node->addresses().begin(), node->addresses().end());
  const auto addition = addition_of(o);
  if (!addition) return refuse(addition.error());
  api::Apply eviction;
  api::Command& evict = *eviction.add_commands();
  evict.set_verb(api::Command::NODE_EVICT);
  evict.set_object(o.name);
  evict.set_force(o.force);
  api::Apply dry_run = eviction;
  dry_run.set_only_judge(true);
  *dry_run.add_commands() = *addition;
  if (const auto valid = client->apply(dry_run, service_timeout); !valid) return refuse(valid.error());
  if (int no =
          confirm(context, fmt::format("This permanently removes the machine of node '{}' and revokes its "
                                       "certificate. A new machine can then join with its name and addresses",
                                       o.name)))
    return no;
  return add_node(context, o, eviction);
}

}  // namespace holdfast::cli
