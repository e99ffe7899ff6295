// cluster join: from a token to a member. The token works once, so everything that can be checked is checked
// before it is shown to the cluster; after that, what the cluster gave is kept even when a later step fails.
#include <algorithm>
#include <ostream>

#include "base/io/read_file.h"
#include "frontends/cli/cluster/new_node.h"
#include "frontends/cli/common/actions.h"
#include "ops/session/output.h"
#include "ops/session/read.h"

namespace holdfast::cli {
namespace {

Result<NodeConfig> local_config(const JoinOptions& o, const pki::Token& token, const std::string& text) {
  HOLDFAST_TRY(auto c, parse_node_config(text, "the configuration from the cluster"));
  if (c.cluster_id != token.cluster_id || c.node_name != token.node_name || c.node != token.node)
    return fail(ErrorCode::corrupt,
                fmt::format("the configuration from the cluster is for another node ('{}')", c.node_name), 0,
                "Use the token that was created for this node");
  NodeConfig plain;  // paths are this host's business
  c.tls_dir = o.dir + "/tls";
  c.state_dir = o.state_dir.empty() ? plain.state_dir : o.state_dir;
  c.runtime_dir = o.runtime_dir.empty() ? plain.runtime_dir : o.runtime_dir;
  c.plugin_dirs = plain.plugin_dirs;
  c.monitor_program = plain.monitor_program;
  if (!c.quorum.initiator_name.empty() || !o.initiator.empty())
    c.quorum.initiator_name =
        o.initiator.empty() ? default_initiator_name(c.cluster_name, c.node_name) : o.initiator;
  return c;
}

Status check_addresses_agree(const Context& context, const NodeConfig& c,
                             const std::vector<NetworkAddress>& given) {
  for (const auto& g : given) {
    auto same = std::find_if(c.networks.begin(), c.networks.end(),
                             [&](const auto& n) { return n.name == g.network; });
    if (same == c.networks.end() || same->address != g.address)
      return fail(
          ErrorCode::conflict,
          fmt::format("the cluster does not list the address {} for this node", g.text()), 0,
          "Use the addresses that were given to 'holdfast node add', or evict the node and add it again");
  }
  for (const auto& n : c.networks) RETURN_IF_ERROR(check_is_local(context, n.address));
  return {};
}

Status check_answer(const pki::Token& token, const pki::EnrollAnswer& answer, const std::string& key) {
  RETURN_IF_ERROR(pki::check_signed_by(answer.certificate_pem, answer.authority_pem));
  RETURN_IF_ERROR(pki::check_matches_key(answer.certificate_pem, key));
  HOLDFAST_TRY(auto identity, pki::read_identity(answer.certificate_pem));
  if (identity.node != token.node || identity.cluster_id != token.cluster_id)
    return fail(ErrorCode::corrupt,
                fmt::format("the certificate is for another node ('{}')", identity.node_name), 0,
                "Use the token that was created for this node");
  if (pki::fingerprint(answer.authority_pem) != token.authority_fingerprint)
    return fail(ErrorCode::permission, "the CA of the answering node does not match the token", 0,
                "Create a new token on a cluster node with: holdfast node add");
  return {};
}

struct JoinRequest {
  std::string key, csr;
};

// The request is saved before it is sent. The cluster accepts a used token again only with the same request.
Result<JoinRequest> saved_request(const std::string& path, const std::string& node_name) {
  auto text = read_file(path);
  if (!text && text.error().code != ErrorCode::not_found) return fail(text.error());
  if (!text) {
    HOLDFAST_TRY(const auto key, pki::make_private_key());
    HOLDFAST_TRY(const auto csr, pki::make_csr(key, node_name));
    text = key + csr;
    RETURN_IF_ERROR(write_new_file(path, *text, 0600));
  }
  const size_t csr = text->find("-----BEGIN CERTIFICATE REQUEST");
  if (csr == std::string::npos)
    return fail(ErrorCode::corrupt, path + " is damaged", 0, "Remove the file, and repeat the command");
  return JoinRequest{text->substr(0, csr), text->substr(csr)};
}

}  // namespace

int cluster_join(Context& context, const JoinOptions& o) {
  Undo undo;
  std::string doing = "Cannot join the cluster";
  auto refuse = [&](const Error& error) { return give_up(context, doing, error, undo); };
  if (auto free = check_host_is_free(context, o.dir); !free) return refuse(free.error());
  auto word = read_word(context, o.token);
  if (!word) return refuse(word.error());
  auto token = pki::decode_token(*word);
  if (!token) return refuse(token.error());
  doing = fmt::format("Cannot join the cluster as node '{}'", token->node_name);
  if (token->expires_unix != 0 && token->expires_unix < context.environment.unix_time())
    return refuse(
        {ErrorCode::permission, 0, "the token has expired (or the clocks differ)",
         fmt::format("To get a new token, run 'holdfast node evict {}' and 'holdfast node add' on a member",
                     token->node_name)});
  auto given = check_addresses(context, o.addresses);
  if (!given) return refuse(given.error());

  const std::string request_path = o.dir + "/join-request.pem";
  const auto discard_request = [&] {
    if (const Status removed = remove_file(request_path); !removed)
      context.err << "holdfast: " << removed.error().text() << "\n";
  };
  if (auto made = make_setup_dir(o.dir, 0755, undo); !made) return refuse(made.error());
  const auto request = saved_request(request_path, token->node_name);
  if (!request) return refuse(request.error());
  auto answer = context.environment.enroll(*token, request->csr,
                                           Duration::seconds(std::max(10u, context.wait_seconds)));
  if (!answer && answer.error().code == ErrorCode::permission) discard_request();
  if (!answer) return refuse(answer.error());

  std::string used_up = fmt::format(
      "The token has been used. To get a new token, run 'holdfast node evict {}' and 'holdfast node add' on "
      "a member",
      token->node_name);
  auto refuse_late = [&](Error error) {
    discard_request();
    append_item(error.hint, "; ", used_up);
    return refuse(error);
  };
  if (auto good = check_answer(*token, *answer, request->key); !good) return refuse_late(good.error());
  auto c = local_config(o, *token, answer->config_text);
  if (!c) return refuse_late(c.error());
  if (auto agree = check_addresses_agree(context, *c, *given); !agree) return refuse_late(agree.error());
  NodeFiles files{answer->authority_pem, answer->certificate_pem, request->key, "", answer->checkpoint_key};
  if (auto done = install_files(*c, o.dir, files, undo); !done) {
    done.error().hint = "Fix the cause, and repeat the command with the same token";
    return refuse(done.error());
  }
  undo.keep();
  discard_request();

  auto started = start_service(context, o.dir, !o.no_start, nullptr);
  if (!started) {
    Error error = started.error();
    error.hint += ". The configuration is complete. Start the node with: systemctl enable --now holdfastd";
    return refuse(error);
  }
  if (*started == Started::yes)
    if (auto member = wait_until_member(context, *c); !member) return refuse(member.error());
  if (context.json) {
    print_new_node_json(context, *c, o.dir, *started);
    return exit_ok;
  }
  context.out << fmt::format(
      "This host is node '{}' of cluster '{}'{}", c->node_name, c->cluster_name,
      (*started == Started::yes && context.wait_seconds ? " and has joined.\n" : ".\n"));
  if (std::string how = how_to_start(*started, o.dir); !how.empty()) context.out << how << "\n";
  return exit_ok;
}

}  // namespace holdfast::cli
