// cluster create: everything is checked before anything is changed; a step that fails takes the earlier ones
// back.
#include <ostream>

#include "base/witness_name.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/cluster/new_node.h"
#include "frontends/cli/cluster/witness_verbs.h"
#include "frontends/cli/common/actions.h"
#include "model/quorum/witnesses.h"
#include "ops/input/time_zone.h"
#include "ops/session/output.h"
#include "ops/session/read.h"
#include "ops/session/redact.h"
#include "pki/sealed_box.h"
#include "storage/quorum/witness_survey.h"

namespace holdfast::cli {
namespace {

Result<NodeConfig> plan(const Context& context, const CreateOptions& o) {
  RETURN_IF_ERROR(check_host_is_free(context, o.dir));
  HOLDFAST_TRY(auto addresses, check_addresses(context, o.addresses));
  NodeConfig c;
  c.cluster_id = pki::random_uuid();
  c.cluster_name = o.name;
  c.node_name = o.node;
  c.node = NodeId{1};
  for (auto& a : addresses) c.networks.push_back({a.network, a.address, o.port});
  c.quorum.kind = o.local_quorum.empty() ? "lun" : "local";
  HOLDFAST_TRY(c.quorum.device, o.local_quorum.empty() ? first_quorum_device(o.quorum, o.node)
                                                       : Result<std::string>(o.local_quorum));
  if (c.quorum.device.empty())
    return fail(ErrorCode::invalid_argument, "no quorum was specified", 0,
                "Add --quorum iscsi://… or --quorum /dev/disk/by-id/…. Without a LUN, use --quorum "
                "node:NAME. For a single node, use --local-quorum FILE");
  c.quorum.initiator_name = o.initiator;
  if (o.initiator.empty() && c.quorum.device.rfind("iscsi://", 0) == 0)
    c.quorum.initiator_name = default_initiator_name(o.name, o.node);
  c.tls_dir = o.dir + "/tls";
  if (!o.state_dir.empty()) c.state_dir = o.state_dir;
  if (!o.runtime_dir.empty()) c.runtime_dir = o.runtime_dir;
  // The same judgement as for a file that somebody wrote.
  RETURN_IF_ERROR(parse_node_config(to_toml(c), "the new configuration"));
  return c;
}

Status check_quorum(const Context& context, const NodeConfig& c, bool force, QuorumContent* content) {
  if (is_file_witness(c.quorum.device)) {  // It has a separate file for each cluster id.
    content->blank = true;
    return {};
  }
  HOLDFAST_TRY(*content, context.environment.inspect_quorum(c));
  std::string device = "quorum LUN " + redact(c.quorum.device);
  if (content->alive)
    return fail(ErrorCode::conflict,
                fmt::format("{} is in use by the running cluster '{}'", device, content->cluster_name), 0,
                "Join that cluster with a token from 'holdfast node add', or choose another device");
  if (force) return {};
  std::string hint = "To erase the device, repeat the command with --force";
  if (!content->cluster_id.empty())
    return fail(
        ErrorCode::foreign,
        fmt::format("{} belongs to cluster '{}' ({})", device, content->cluster_name, content->cluster_id), 0,
        hint);
  if (!content->foreign.empty())
    return fail(ErrorCode::foreign, fmt::format("{} contains {}", device, content->foreign), 0, hint);
  if (!content->reservation.empty())
    return fail(ErrorCode::conflict,
                fmt::format("{} is reserved by another host: {}", device, content->reservation), 0, hint);
  return {};
}

Status build(Context& context, const CreateOptions& o, const NodeConfig& c, const QuorumContent& content,
             Undo& undo, Started* started) {
  HOLDFAST_TRY(auto authority, pki::create_authority(c.cluster_name, c.cluster_id, authority_days));
  HOLDFAST_TRY(auto node,
               pki::issue_node(authority, c.node_name, c.node, c.cluster_id, node_certificate_days));
  NodeFiles files{authority.certificate_pem, node.certificate_pem, node.private_key_pem,
                  authority.private_key_pem, pki::make_box_key()};
  FormatOptions format;
  format.force = o.force;
  format.warn = [&](const std::string& text) { context.err << "holdfast: " << text << "\n"; };
  format.cluster_id = c.cluster_id;
  format.cluster_name = c.cluster_name;
  format.node_name = c.node_name;
  for (const auto& n : c.networks) format.node_addresses.push_back(n.name + "=" + n.address);
  format.fingerprint = pki::fingerprint(node.certificate_pem);
  format.port = o.port;
  format.time_zone = time_zone_rule({});  // of this host
  RETURN_IF_ERROR(install_files(c, o.dir, files, undo, [&]() -> Status {
    if (is_file_witness(c.quorum.device)) RETURN_IF_ERROR(prepare_first_witness(context, c, o.quorum));
    undo.on_failure(fmt::format("the quorum on {}{}", redact(c.quorum.device),
                                content.blank ? "" : " (its previous contents are lost)"),
                    [&context, c] { return wipe_new_quorum(context, c); });
    return context.environment.format_quorum(c, format);
  }));
  HOLDFAST_TRY(*started, start_service(context, o.dir, !o.no_start, &undo));
  if (*started == Started::yes) RETURN_IF_ERROR(wait_until_member(context, c));
  undo.keep();
  return {};
}

}  // namespace

int cluster_create(Context& context, const CreateOptions& given) {
  Undo undo;
  CreateOptions o = given;
  std::string doing = fmt::format("Cannot create cluster '{}'", o.name);
  auto quorum = read_word(context, o.quorum);
  if (!quorum) return give_up(context, doing, quorum.error(), undo);
  o.quorum = *quorum;
  if (const int no = expand_disk_suffix(context, DiskAccess::write, &o.quorum)) return no;
  auto c = plan(context, o);
  if (!c) return give_up(context, doing, c.error(), undo);
  QuorumContent content;
  if (auto fit = check_quorum(context, *c, o.force, &content); !fit)
    return give_up(context, doing, with_disk_hint(fit.error(), c->quorum.device), undo);
  if (!content.blank && o.force) {
    std::string what = !content.foreign.empty()      ? content.foreign
                       : !content.cluster_id.empty() ? "cluster '" + content.cluster_name + "'"
                                                     : "the existing data";
    if (int no = confirm(context, fmt::format("This overwrites {} on {}", what, redact(c->quorum.device))))
      return no;
  } else if (o.quorum != *quorum) {
    if (const int no = confirm(context, fmt::format("This writes the quorum to {}", o.quorum))) return no;
  }
  Started started = Started::not_wanted;
  if (auto built = build(context, o, *c, content, undo, &started); !built)
    return give_up(context, doing, built.error(), undo);
  if (context.json) {
    print_new_node_json(context, *c, o.dir, started);
    return exit_ok;
  }
  context.out << fmt::format("Created cluster '{}' with its first node '{}'.\n", c->cluster_name,
                             c->node_name);
  if (std::string how = how_to_start(started, o.dir); !how.empty()) context.out << how << "\n";
  context.out << fmt::format(
      "Keep a copy of the CA key {}/authority.key in a safe place. You need it to add nodes.\nNext: holdfast "
      "node add NAME --address NETWORK=ADDRESS\n",
      c->tls_dir);
  if (o.local_quorum.empty())
    context.out << fmt::format(
        "When the nodes have joined, add witnesses, so that the quorum survives any single failure.\n  With "
        "two nodes:   {}\n  With three nodes: {}\n",
        core::recommended_set_command({c->node_name, "NAME"}, {public_device_name(*c)}),
        core::recommended_set_command({c->node_name, "NAME2", "NAME3"}, {}));
  return exit_ok;
}

}  // namespace holdfast::cli
