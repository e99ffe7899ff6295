#include "frontends/cli/common/actions.h"
#include "frontends/cli/setup/setup.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"
#include "ops/patch/patch.h"

namespace holdfast::cli {
namespace {

void add_setup_verb(CLI::App* root, Registry& r) {
  auto o = std::make_shared<setup::Options>();
  auto* v = r.verb(root, "setup", "Prepare hosts by ssh, and create a cluster or add nodes to it",
                   "  holdfast setup n1 n2\n"
                   "  holdfast setup n1 n2 n3      add n3 to the cluster of n1 and n2\n"
                   "  holdfast setup n1 n2 --portal 198.51.100.10 --quorum-disk WWN --data-disk WWN --yes\n"
                   "  holdfast setup n1 n2 --witness TOKEN      two nodes without an array\n"
                   "Setup shows its commands before it runs them. Repeat it after an interruption.",
                   o, setup::run_setup);
  r.here(v);
  const auto list = [&](const char* name, std::vector<std::string>& into, const char* text,
                        const char* help) {
    one_each_time(v->add_option(name, into, help))->option_text(text);
  };
  v->add_option("HOST", o->hosts, "All present and new nodes. ssh must reach each name as root")->required();
  v->add_option("--name", o->name, "Give a new cluster this name. Default: holdfast");
  list("--network", o->networks, "NAME=SUBNET",
       "Use this network for a new cluster. Default: all subnets that the hosts share");
  list("--portal", o->portals, "ADDRESS[:PORT]", "Log in to the iSCSI array at this address");
  list("--target", o->targets, "NAME", "Log in to this iSCSI target. Default: the only target of the array");
  v->add_option(
      "--chap-file", o->chap_file,
      "Read the lines username=USER and password=SECRET from this file, or from standard input for -");
  v->add_option("--quorum-disk", o->quorum_disk, "Put the quorum of two nodes on this empty disk")
      ->option_text("WWN");
  v->add_option("--witness", o->witness_token,
                "Use an outside witness in place of a quorum disk. Give the token from 'holdfast witness "
                "token', or - for standard input")
      ->option_text("TOKEN");
  list("--data-disk", o->data_disks, "WWN",
       "Add this disk to multipath. The fencing test uses the first empty data disk");
  list("--set", o->properties, "NAME=VALUE", "Set a property of a new cluster before the second node joins");
  list("--ssh", o->ssh, "NAME=VALUE", "Set an option of ssh_config(5), such as Port=2222");
  v->add_option("--package", o->package,
                "Copy this package of Holdfast to the hosts that lack it, and install it")
      ->option_text("FILE");
  v->add_flag("--install", o->install, "Install missing storage and build packages, also with --yes");
  v->add_flag("--no-watchdog", o->no_watchdog, "Do not configure a watchdog");
  v->add_flag("--no-fencing-test", o->no_fencing_test, "Skip the fencing test, which needs an empty disk");
  v->add_flag("--force", o->force, "Accept a quorum disk that cannot fail over safely");
  v->add_flag("--keep-witnesses", o->keep_witnesses, "Do not change to the recommended witnesses");
  v->add_flag("--dry-run", o->dry_run, "Show the next plan, but change nothing");
}

}  // namespace

void add_host_verbs(CLI::App* root, Registry& r) {
  add_setup_verb(root, r);
  CLI::App* host = r.noun(root, "host", "Check this machine before it becomes a node");
  auto check = std::make_shared<HostCheckOptions>();
  auto* v = r.verb(host, "check", "Check the networks, disks, clock and cluster port of this machine",
                   "  holdfast host check\n  holdfast host check --peer n2=10.0.1.2      test port 7420; run "
                   "it on both machines at once",
                   check, host_check);
  r.here(v);
  one_each_time(
      v->add_option("--peer", check->peers,
                    "Test the connection to NAME=ADDRESS, which must run this check at the same time"));
  v->add_option("--seconds", check->seconds, "Answer the other machines for this many seconds")
      ->capture_default_str()
      ->check(CLI::Range(1, 600));
  v->add_option("--port", check->port, "Use this UDP and TCP port")->capture_default_str();
}

void add_cluster_verbs(CLI::App* root, Registry& r) {
  CLI::App* cluster = r.noun(root, "cluster", "Create, inspect and configure the cluster");

  auto create = std::make_shared<CreateOptions>();
  auto* v =
      r.verb(cluster, "create", "Create a cluster with this host as its first node",
             "  holdfast cluster create --name prod --node n1 --address lan=192.0.2.11 \\\n      --address "
             "san=198.51.100.11 --quorum iscsi://198.51.100.20:3260/iqn.2026-11.example:q/0\n  holdfast "
             "cluster create --name trial --node n1 --address lan=192.0.2.11 \\\n      --local-quorum "
             "/var/lib/holdfast/quorum    one node, to try things out\nA quorum LUN that contains other data "
             "is refused.",
             create, cluster_create);
  r.here(v);
  v->add_option("--name", create->name, "Name of the cluster")->required();
  v->add_option("--node", create->node, "Name of this node")->required();
  one_each_time(v->add_option("--address", create->addresses,
                              "NETWORK=ADDRESS of this node. Repeat it for each of 1 to 8 networks"))
      ->required();
  auto* lun = v->add_option(
      "--quorum", create->quorum,
      "Use this quorum LUN: iscsi://ADDRESS:PORT/TARGET/LUN or /dev/disk/by-id/…. For a file witness, give "
      "node:NAME with the name of this node, or a token from 'holdfast witness token'. With "
      "-, read a URL with a password from standard input");
  v->add_option("--local-quorum", create->local_quorum, "Use a file instead of a LUN, for a single node")
      ->excludes(lun);
  v->add_option("--initiator", create->initiator,
                "Use this iSCSI initiator name. Default: derived from the cluster and node names");
  v->add_option("--port", create->port, "Use this UDP and TCP port")->capture_default_str();
  v->add_option("--dir", create->dir, "Write the configuration to this directory")->capture_default_str();
  v->add_option("--state-dir", create->state_dir,
                "Keep the local replica in this directory. Default: /var/lib/holdfast");
  v->add_option("--runtime-dir", create->runtime_dir,
                "Keep the socket and locks in this directory. Default: /run/holdfast");
  v->add_flag("--force", create->force,
              "Overwrite existing data on the quorum LUN, and accept a LUN that cannot fail over safely");
  v->add_flag("--no-start", create->no_start, "Do not enable or start holdfastd");

  auto join = std::make_shared<JoinOptions>();
  v = r.verb(cluster, "join", "Join a cluster with a token from 'holdfast node add'",
             "  holdfast cluster join hf1.…                  as 'node add' printed it\n"
             "  holdfast cluster join hf1.… --initiator iqn.2026-11.example:n2",
             join, cluster_join);
  r.here(v);
  v->add_option("TOKEN", join->token, "The one-time token, or - to read it from standard input")->required();
  one_each_time(v->add_option("--address", join->addresses,
                              "Verify that the cluster lists this NETWORK=ADDRESS for this host"));
  v->add_option("--initiator", join->initiator,
                "Use this iSCSI initiator name. Default: derived from the cluster and node names");
  v->add_option("--dir", join->dir, "Write the configuration to this directory")->capture_default_str();
  v->add_option("--state-dir", join->state_dir,
                "Keep the local replica in this directory. Default: /var/lib/holdfast");
  v->add_option("--runtime-dir", join->runtime_dir,
                "Keep the socket and locks in this directory. Default: /run/holdfast");
  v->add_flag("--no-start", join->no_start, "Do not enable or start holdfastd");

  v = r.verb(cluster, "status", "Show whether each service is protected, and the problems, nodes and quorum",
             "  holdfast cluster status\n  holdfast cluster status --json | jq '.groups[] | {name, owner}'",
             std::make_shared<NoOptions>(), cluster_status);
  auto* shortcut = r.verb(root, "status", "Show the cluster: short for 'holdfast cluster status'",
                          "  holdfast status", std::make_shared<NoOptions>(), cluster_status);
  for (auto* status : {v, shortcut})
    status->add_flag("--verbose", r.context.verbose, "Also show related warnings and the epoch");
  auto check = std::make_shared<CheckOptions>();
  v = r.verb(cluster, "check", "Check all nodes for faults. Exit with 1 if a check fails",
             "  holdfast cluster check\n  holdfast cluster check --html report.html\n  holdfast cluster "
             "check --disk /dev/sdx      test fencing on a spare LUN\n  holdfast cluster check --ssh "
             "n1,n2,n3       compare machines before you create a cluster",
             check, cluster_check);
  v->add_option("--html", check->html, "Also write the report to this HTML file");
  v->add_option(
      "--disk", check->disk,
      "Test fencing on this empty, unused disk: the nodes take it from each other while they write");
  one_each_time(v->add_option("--ssh", check->ssh,
                              "Check these comma-separated machines by ssh, before a cluster exists"))
      ->excludes("--disk");
  r.verb(cluster, "show", "Show the properties of the cluster, including defaults",
         "  holdfast cluster show --json", std::make_shared<NoOptions>(), cluster_show);

  auto authority = std::make_shared<AuthorityOptions>();
  r.verb(cluster, "authority", "Show which nodes have the key of the certificate authority (CA)",
         "  holdfast cluster authority\n  holdfast cluster authority --replace     after the key was lost or "
         "has leaked\nRun 'holdfast node add' and 'holdfast node replace' on one of these nodes.",
         authority, cluster_authority)
      ->add_flag("--replace", authority->replace,
                 "Create a new CA on this node, and give all nodes new certificates without an outage");

  r.verb(cluster, "export", "Print the configuration as a file for 'holdfast apply'",
         "  holdfast cluster export >prod.toml      edit it, then: holdfast apply prod.toml\n"
         "  holdfast cluster export --json",
         std::make_shared<NoOptions>(), cluster_export);

  auto set = std::make_shared<ChangeOptions>();
  v = r.verb(cluster, "set", "Change properties of the cluster, on all nodes at once",
             "  holdfast cluster set HeartbeatTimeoutMs=1500\n  holdfast cluster set --unset "
             "HeartbeatTimeoutMs     back to the default",
             set, cluster_set);
  v->add_option("PROPERTY", set->properties, "Name=Value");
  one_each_time(v->add_option("--from-file", set->from_file,
                              "Read Name=FILE, which keeps a secret off the command line. A list has one "
                              "item per line, and - is standard input"));
  one_each_time(v->add_option("--unset", set->unset, "Return this property to its default"));

  auto maintenance = std::make_shared<ChangeOptions>();
  v = r.verb(cluster, "maintenance",
             "Enter maintenance mode: keep monitoring, but do not restart or move resources",
             "  holdfast cluster maintenance\n  holdfast cluster maintenance group:web\n"
             "  holdfast cluster maintenance resource:web-fs --off",
             maintenance, cluster_maintenance);
  v->add_option("OBJECT", maintenance->object, "group:NAME or resource:NAME. Default: the whole cluster");
  v->add_flag("--off", maintenance->off, "Leave maintenance mode");

  r.verb(cluster, "upgrade", "Enable the features of a new release after all nodes were upgraded",
         "  holdfast cluster upgrade\nThis cannot be undone. Older releases cannot join afterwards.",
         std::make_shared<ChangeOptions>(), cluster_upgrade);

  auto patch = std::make_shared<PatchOptions>();
  v = r.verb(cluster, "patch",
             "Update one node at a time: move its groups away, run a command, and reboot if necessary",
             "  holdfast cluster patch --dry-run -- apt-get -y upgrade      show the plan\n  holdfast "
             "cluster patch -- sh -c 'apt-get update && apt-get -y upgrade'\n  holdfast cluster patch -- dnf "
             "-y upgrade\n  holdfast cluster patch "
             "--resume      continue after a failure, on any node\nssh to the other nodes must work without "
             "a prompt. This node comes last, and you reboot it yourself.",
             patch, cluster_patch);
  r.here(v);
  v->add_option("COMMAND", patch->command, "The command to run on each node, after --");
  one_each_time(v->add_option("--ssh", patch->ssh, "Set an option of ssh_config(5), such as User=root"))
      ->option_text("NAME=VALUE");
  takes_time(v->add_option("--limit", patch->limit_s,
                           "Allow this time for each step on a node: the drain, the command and the reboot")
                 ->capture_default_str(),
             "s", 10, 86400);
  auto* reboot = v->add_flag("--reboot", patch->reboot, "Always reboot each node");
  v->add_flag("--no-reboot", patch->no_reboot, "Never reboot")->excludes(reboot);
  v->add_flag("--dry-run", patch->dry_run, "Run the checks and show the plan, but change nothing");
  v->add_flag("--force", patch->force, "Patch a node even if the quorum or a service needs it");
  v->add_flag("--no-hold", patch->no_hold,
              "Start the command when the moved groups are online, and not after they have run for 10 s");
  v->add_flag("--resume", patch->resume, "Continue a stopped run at the same node");
  v->add_flag("--skip", patch->skip, "Continue a stopped run, and treat the command on that node as done");
  v->add_flag("--forget", patch->forget, "Cancel a stopped run");

  v = r.verb(cluster, "shutdown", "Take all groups offline, then stop holdfastd on every node",
             "  holdfast cluster shutdown --yes --wait 300\nThe next start forms the cluster without waiting "
             "for missing nodes.",
             std::make_shared<ChangeOptions>(), cluster_shutdown);

  auto destroy = std::make_shared<DestroyOptions>();
  v = r.verb(cluster, "destroy", "Delete the cluster configuration, keys and replica from this host",
             "  holdfast cluster destroy --yes\n  holdfast cluster destroy --wipe-quorum      on the last "
             "node: also erase the quorum",
             destroy, cluster_destroy);
  r.here(v);
  v->add_flag("--wipe-quorum", destroy->wipe_quorum,
              "Also erase the quorum, if it belongs to this cluster and is unused");
  v->add_flag("--force", destroy->force, "Continue even if holdfastd does not stop");
}

}  // namespace holdfast::cli
