#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"
#include "ops/patch/patch.h"

namespace holdfast::cli {

void add_host_verbs(CLI::App* root, Registry& r) {
  CLI::App* host = r.noun(root, "host", "this machine, before it is a node");
  auto check = std::make_shared<HostCheckOptions>();
  auto* v = r.verb(host, "check", "would this machine do as a node? Its networks, disks, clock and port",
                   "  holdfast host check\n"
                   "  holdfast host check --peer n2=10.0.1.2      run on both at the same time: port 7420",
                   check, host_check);
  r.here(v);
  one_each_time(v->add_option("--peer", check->peers, "NAME=ADDRESS of a machine that does the same now"));
  v->add_option("--seconds", check->seconds, "so long it answers the others")
      ->capture_default_str()
      ->check(CLI::Range(1, 600));
  v->add_option("--port", check->port, "UDP and TCP port")->capture_default_str();
}

void add_cluster_verbs(CLI::App* root, Registry& r) {
  CLI::App* cluster = r.noun(root, "cluster", "the cluster as a whole, and this node's part in it");

  auto create = std::make_shared<CreateOptions>();
  auto* v =
      r.verb(cluster, "create", "make a new cluster with this host as its first node",
             "  holdfast cluster create --name prod --node n1 --address lan=192.0.2.11 \\\n"
             "      --address san=198.51.100.11 --quorum iscsi://198.51.100.20:3260/iqn.2026-11.example:q/0\n"
             "  holdfast cluster create --name trial --node n1 --address lan=192.0.2.11 \\\n"
             "      --local-quorum /var/lib/holdfast/quorum    one node, to try things out\n"
             "What is on the quorum LUN is looked at first; anything foreign is refused.",
             create, cluster_create);
  r.here(v);
  v->add_option("--name", create->name, "name of the cluster")->required();
  v->add_option("--node", create->node, "name of this node")->required();
  one_each_time(v->add_option("--address", create->addresses,
                              "NETWORK=ADDRESS of this node, once for each network (1 to 8)"))
      ->required();
  auto* lun = v->add_option(
      "--quorum", create->quorum,
      "iscsi://ADDRESS:PORT/TARGET/LUN or /dev/disk/by-id/…; -: a line of standard input, for one with a "
      "password");
  v->add_option("--local-quorum", create->local_quorum, "a file instead of a LUN, for one node")
      ->excludes(lun);
  v->add_option("--initiator", create->initiator,
                "iSCSI initiator name of this node; default made from the ids");
  v->add_option("--port", create->port, "UDP and TCP port")->capture_default_str();
  v->add_option("--dir", create->dir, "where the configuration goes")->capture_default_str();
  v->add_option("--state-dir", create->state_dir, "local replica; default /var/lib/holdfast");
  v->add_option("--runtime-dir", create->runtime_dir, "socket and locks; default /run/holdfast");
  v->add_flag("--force", create->force, "overwrite what is on the quorum device");
  v->add_flag("--no-start", create->no_start, "do not enable and start the service");

  auto join = std::make_shared<JoinOptions>();
  v = r.verb(cluster, "join", "make this host a node, with a token from 'holdfast node add'",
             "  holdfast cluster join hf1.…                  as 'node add' printed it\n"
             "  holdfast cluster join hf1.… --initiator iqn.2026-11.example:n2",
             join, cluster_join);
  r.here(v);
  v->add_option("TOKEN", join->token, "one-time token; -: a line of standard input")->required();
  one_each_time(v->add_option("--address", join->addresses,
                              "NETWORK=ADDRESS that this host must have; checked against the cluster's"));
  v->add_option("--initiator", join->initiator, "iSCSI initiator name of this node");
  v->add_option("--dir", join->dir, "where the configuration goes")->capture_default_str();
  v->add_option("--state-dir", join->state_dir, "local replica; default /var/lib/holdfast");
  v->add_option("--runtime-dir", join->runtime_dir, "socket and locks; default /run/holdfast");
  v->add_flag("--no-start", join->no_start, "do not enable and start the service");

  v = r.verb(cluster, "status", "how the cluster is: quorum, nodes, groups, resources, warnings",
             "  holdfast cluster status\n  holdfast cluster status --json | jq '.groups[] | {name, owner}'",
             std::make_shared<NoOptions>(), cluster_status);
  r.verb(root, "status", "Show the cluster: short for 'holdfast cluster status'", "  holdfast status",
         std::make_shared<NoOptions>(), cluster_status);
  auto check = std::make_shared<CheckOptions>();
  v = r.verb(
      cluster, "check", "asks every node whether all is as it should be; exit status 1: something is not",
      "  holdfast cluster check\n  holdfast cluster check --html report.html\n"
      "  holdfast cluster check --disk /dev/sdx      a spare LUN: do its reservations keep a node out?\n"
      "  holdfast cluster check --ssh n1,n2,n3       machines that shall become a cluster",
      check, cluster_check);
  v->add_option("--html", check->html, "a file: the same as a page");
  v->add_option(
      "--disk", check->disk,
      "an empty disk that nobody uses, named as for 'disk probe': the nodes take it from each other "
      "while they write");
  one_each_time(
      v->add_option("--ssh", check->ssh,
                    "before there is a cluster: these machines, with commas between them, by your own ssh"))
      ->excludes("--disk");
  r.verb(cluster, "show", "properties of the cluster, defaults included", "  holdfast cluster show --json",
         std::make_shared<NoOptions>(), cluster_show);

  auto authority = std::make_shared<AuthorityOptions>();
  r.verb(cluster, "authority", "which nodes have the key that certificates are signed with",
         "  holdfast cluster authority\n  holdfast cluster authority --replace     the key is lost, or in "
         "other hands\n"
         "'holdfast node add' and 'node replace' are typed on one of them.",
         authority, cluster_authority)
      ->add_flag("--replace", authority->replace,
                 "make a new one here; all nodes get certificates of it while everything goes on");

  r.verb(cluster, "export", "its configuration as a file that can be changed and applied",
         "  holdfast cluster export >prod.toml      edit it, then: holdfast apply prod.toml\n"
         "  holdfast cluster export --json",
         std::make_shared<NoOptions>(), cluster_export);

  auto set = std::make_shared<ChangeOptions>();
  v = r.verb(cluster, "set", "change properties of the cluster, on all nodes at once",
             "  holdfast cluster set HeartbeatTimeoutMs=1500\n  holdfast cluster set --unset "
             "HeartbeatTimeoutMs     back to the default",
             set, cluster_set);
  v->add_option("PROPERTY", set->properties, "Name=Value");
  one_each_time(v->add_option("--unset", set->unset, "back to the default"));

  auto maintenance = std::make_shared<ChangeOptions>();
  v = r.verb(cluster, "maintenance", "watch on, but act on nothing: cluster, one group, or one resource",
             "  holdfast cluster maintenance\n  holdfast cluster maintenance group:web\n"
             "  holdfast cluster maintenance resource:web-fs --off",
             maintenance, cluster_maintenance);
  v->add_option("OBJECT", maintenance->object, "group:NAME or resource:NAME; nothing for the cluster");
  v->add_flag("--off", maintenance->off, "end it");

  r.verb(cluster, "upgrade", "after every node was upgraded: allow what the new release brings",
         "  holdfast cluster upgrade\nThere is no way back: an older release is not let in afterwards.",
         std::make_shared<ChangeOptions>(), cluster_upgrade);

  auto patch = std::make_shared<PatchOptions>();
  v = r.verb(
      cluster, "patch",
      "node by node: move its groups away, run a command there, reboot if that is due, go on when it is "
      "well",
      "  holdfast cluster patch --dry-run -- apt-get -y upgrade      what would happen\n"
      "  holdfast cluster patch -- sh -c 'apt-get update && apt-get -y upgrade'\n"
      "  holdfast cluster patch --resume      after it has stopped, on any node\n"
      "It reaches the other nodes by your ssh, which has to work without a question. This node comes "
      "last, and its reboot is left to you.",
      patch, cluster_patch);
  r.here(v);
  v->add_option("COMMAND", patch->command, "what to run on each node, behind --");
  one_each_time(v->add_option("--ssh", patch->ssh, "an option of ssh_config(5): User=root, IdentityFile=…"))
      ->option_text("NAME=VALUE");
  takes_time(v->add_option("--limit", patch->limit_s,
                           "how long each step on a node may take: its groups, the command, the reboot")
                 ->capture_default_str(),
             "s", 10, 86400);
  auto* reboot = v->add_flag("--reboot", patch->reboot, "reboot each node, also when it does not ask for it");
  v->add_flag("--no-reboot", patch->no_reboot, "reboot none")->excludes(reboot);
  v->add_flag("--dry-run", patch->dry_run, "check everything, say what would happen, and change nothing");
  v->add_flag("--resume", patch->resume, "go on with one that has stopped, at the same node");
  v->add_flag("--skip", patch->skip, "the same, but the command of that node counts as done");
  v->add_flag("--forget", patch->forget, "end one that has stopped");

  v = r.verb(cluster, "shutdown", "orderly end: all groups offline, then the service on every node",
             "  holdfast cluster shutdown --yes --wait 300\nThe next start forms the cluster without waiting "
             "for missing nodes.",
             std::make_shared<ChangeOptions>(), cluster_shutdown);

  auto destroy = std::make_shared<DestroyOptions>();
  v = r.verb(
      cluster, "destroy", "forget the cluster on this host: configuration, keys, local replica",
      "  holdfast cluster destroy --yes\n"
      "  holdfast cluster destroy --wipe-quorum      on the last node: the quorum device is free again",
      destroy, cluster_destroy);
  r.here(v);
  v->add_flag("--wipe-quorum", destroy->wipe_quorum,
              "also wipe the quorum device, if it is this cluster's and nobody uses it");
  v->add_flag("--force", destroy->force, "go on when the service does not stop");
}

}  // namespace holdfast::cli
