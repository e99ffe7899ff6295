#include "frontends/cli/common/actions.h"
#include "frontends/cli/disk/disk_list_verb.h"
#include "frontends/cli/verbs.h"
#include "ops/report/report.h"

namespace holdfast::cli {

void add_other_verbs(CLI::App* root, Registry& r) {
  CLI::App* quorum = r.noun(root, "quorum", "Inspect and manage the quorum and its witnesses");
  r.verb(quorum, "status", "Show the owner, witnesses, log and paths of the quorum",
         "  holdfast quorum status --json", std::make_shared<NoOptions>(), quorum_status);
  auto move = std::make_shared<ChangeOptions>();
  auto* v = r.verb(quorum, "move", "Make another node the quorum owner", "  holdfast quorum move n2", move,
                   quorum_move);
  v->add_option("NODE", move->target, "The new owner")->required();
  v->add_flag("--force", move->force, "Override a move in progress");
  auto replace = std::make_shared<ChangeOptions>();
  v = r.verb(quorum, "replace", "Move the quorum to another LUN while the cluster runs",
             "  holdfast quorum replace iscsi://198.51.100.30:3260/iqn.2026-11.example:q/0\nThe device must "
             "have the same name on every node. Existing logins are kept. Keep the old LUN until every node "
             "has started once, because it redirects them to the new LUN.",
             replace, quorum_replace);
  v->add_option("DEVICE", replace->target,
                "iscsi://… or /dev/disk/by-id/…, or - to read it from standard input")
      ->required();
  v->add_option("--old", replace->object, "Replace only this witness of several")->option_text("DEVICE");
  v->add_flag("--force", replace->force, "Accept a disk that cannot fail over safely");
  auto set = std::make_shared<QuorumSetOptions>();
  v = r.verb(quorum, "set", "Add, remove or replace witnesses while the cluster runs",
             "  holdfast quorum set node:n1 node:n2 /dev/disk/by-id/wwn-0x6001405…\n"
             "  holdfast quorum set node:n1 node:n2 node:n3\n"
             "Name the whole new set of one, three or five witnesses. A lost witness is formatted again. The "
             "administrator of a witness is trusted like that of an array.",
             set, quorum_set);
  v->add_option("DEVICE", set->devices, "node:NAME, witness://…, iscsi://… or /dev/disk/by-id/…")->required();
  v->add_flag("--force", set->force,
              "Format a witness even if it has updates that the cluster lacks, and accept a disk that cannot "
              "fail over safely");

  auto verify = std::make_shared<VerifyOptions>();
  v = r.verb(quorum, "verify", "Check the quorum LUN or each witness for damage, without changing it",
             "  holdfast quorum verify\n  holdfast quorum verify --updates 20      also show the newest "
             "updates\nExit code 1 when the cluster could not start from it.",
             verify, quorum_verify);
  r.here(v);
  v->add_option("--device", verify->device, "Check this device instead of the configured device");
  v->add_option("--updates", verify->updates, "Show this many of the newest updates");
  auto rebuild = std::make_shared<RebuildOptions>();
  v = r.verb(quorum, "rebuild",
             "Rebuild a lost or damaged quorum on one device, from the replica of this node",
             "  holdfast quorum rebuild\n  holdfast quorum rebuild --device node:n2      continue without a "
             "majority of the witnesses\nStop holdfastd on every node first, and run it where 'holdfast "
             "quorum verify' shows the newest replica.",
             rebuild, quorum_rebuild);
  r.here(v);
  v->add_option("--device", rebuild->device, "Use this device, and write it into holdfast.toml");
  CLI::Option* from = v->add_option("--from", rebuild->from, "Use this backup file instead of the replica");
  v->add_option("--from-witness", rebuild->from_witness, "Use the log of this witness instead of the replica")
      ->excludes(from);
  v->add_flag("--force", rebuild->force,
              "Overwrite the device even if it does not belong to this cluster, or cannot be fenced");

  CLI::App* disk = r.noun(root, "disk", "List, probe, grow, reserve, release and dismount shared disks");
  auto list = std::make_shared<DiskListOptions>();
  v = r.verb(disk, "list", "Show each disk with its size, use, paths and contents, and the nodes that see it",
             "  holdfast disk list\nOther commands accept the WWN or its suffix as the name of a disk.", list,
             disk_list);
  r.here(v);
  v->add_flag("--local", list->local, "Show only the disks of this host");

  auto probe = std::make_shared<ProbeOptions>();
  v = r.verb(disk, "probe", "Check whether disks are suitable, and show their contents",
             "  holdfast disk probe /dev/disk/by-id/wwn-0x6001405…\n"
             "  holdfast disk probe iscsi://198.51.100.20:3260/iqn.2026-11.example:q/0",
             probe, disk_probe);
  r.here(v);
  v->add_option("DEVICE", probe->devices, "A WWN or its suffix, /dev/… or iscsi://…")->required();
  v->add_option("--initiator", probe->initiator,
                "Use this iSCSI initiator name. Default: the configured name");
  v->add_flag("--exercise", probe->exercise,
              "Test all commands that a cluster needs, over every path. The disk must be empty and unused");

  auto release = std::make_shared<ReleaseOptions>();
  v = r.verb(disk, "release", "Remove the reservation of a disk that no resource uses any more",
             "  holdfast disk release /dev/disk/by-id/wwn-0x6001405…", release, disk_release);
  r.here(v);
  v->add_option("DEVICE", release->device, "A WWN or its suffix, /dev/… or iscsi://…")->required();
  v->add_option("--initiator", release->initiator,
                "Use this iSCSI initiator name. Default: the configured name");
  v->add_flag("--force", release->force,
              "Release the disk even if another cluster reserved it, or if holdfastd does not answer");

  auto reserve = std::make_shared<ReserveOptions>();
  v = r.verb(disk, "reserve",
             "Reserve a disk again when Holdfast cannot prove that earlier writes have ended",
             "  holdfast disk reserve /dev/disk/by-id/wwn-0x6001405…", reserve, disk_reserve);
  r.here(v);
  v->add_option("DEVICE", reserve->device, "A WWN or its suffix, /dev/… or iscsi://…")->required();
  v->add_option("--initiator", reserve->initiator,
                "Use this iSCSI initiator name. Default: the configured name");
  v->add_flag("--quorum", reserve->quorum, "Reserve an empty disk for 'holdfast quorum replace'");

  auto grow = std::make_shared<GrowOptions>();
  v = r.verb(disk, "grow", "Grow an online disk and its file system after the LUN was enlarged",
             "  holdfast disk grow db-disk", grow, disk_grow);
  r.here(v);
  v->add_option("RESOURCE", grow->resource, "A physical-disk resource that is online on this node")
      ->required();

  auto dismount = std::make_shared<DismountOptions>();
  v = r.verb(
      disk, "dismount",
      "Unmount a busy file system by force: signal its users, close their files, and kill them if necessary",
      "  holdfast disk dismount /dev/sdb1 --explain      only list its users\n  holdfast disk dismount "
      "/dev/sdb1",
      dismount, disk_dismount);
  r.here(v);
  v->add_option("DEVICE", dismount->device, "The device in /dev, not the mount point")->required();
  v->add_flag("--explain", dismount->explain, "Only list the mounts, dependent devices and processes");
  v->add_flag("--kill", dismount->kill, "Kill the processes instead of closing their files");
  v->add_flag("--force", dismount->force, "Dismount a file system even if it belongs to a resource");

  auto follow = std::make_shared<EventsOptions>();
  v = r.verb(
      root, "events", "Show recent changes of nodes, groups, resources and the quorum",
      "  holdfast events\n  holdfast events --follow\n  holdfast events --kinds      explain the kinds of "
      "events\n  holdfast events --follow --json | jq -r '.kind'      one JSON object per line, all kinds",
      follow, events);
  v->add_flag("-f,--follow", follow->follow, "Keep printing new events");
  v->add_flag("--no-history", follow->no_history, "Show only new events");
  v->add_flag("--verbose,--all", follow->all,
              "Show all raw events, with epochs and database changes, as --json does");
  one_each_time(v->add_option("--kind", follow->only, "Show only events of this kind"));
  v->add_flag("--kinds", follow->kinds, "List the kinds of events instead");

  r.verb(root, "watch", "Show the cluster live in a terminal, with keys to explain and move groups",
         "  holdfast watch          ?: keys", std::make_shared<NoOptions>(), watch);

  CLI::App* why = r.noun(root, "why", "Explain the state and placement of a group or resource");
  auto group = std::make_shared<ShowOptions>();
  v = r.verb(why, "group", "Explain where a group runs, and which nodes could take it",
             "  holdfast why group web", group, why_group);
  v->add_option("NAME", group->object, "Name of the group")->required();
  auto resource = std::make_shared<ShowOptions>();
  v = r.verb(why, "resource", "Explain why a resource is not online, and show its recent history",
             "  holdfast why resource web-app", resource, why_resource);
  v->add_option("NAME", resource->object, "Name of the resource")->required();
  for (auto* verb : {why->get_subcommand("group"), v})
    verb->add_flag("--verbose", r.context.verbose, "Also show the database updates and the last placement");

  auto past = std::make_shared<PostmortemOptions>();
  v = r.verb(
      root, "postmortem", "Show the cause and the timeline of a failover",
      "  holdfast postmortem              the newest\n  holdfast postmortem --list\n"
      "  holdfast postmortem web          the newest of a group\n  holdfast postmortem web@20261220T020304",
      past, postmortem);
  r.here(v);  // it reads the journal
  v->add_option("ID", past->id, "A failover id from --list, or a group");
  v->add_flag("--verbose", r.context.verbose, "Also show the raw events of all nodes");
  v->add_flag("--list", past->list, "List all known failovers");
  v->add_option("--days", past->days, "Search this many days back")
      ->capture_default_str()
      ->check(CLI::Range(1, 3650));

  auto suppose = std::make_shared<WhatIfOptions>();
  v = r.verb(root, "whatif", "Preview which groups a failure or change would move, without changing anything",
             "  holdfast whatif --fail n2\n  holdfast whatif --fail n2 --fail n3 --at 03:00\n"
             "  holdfast whatif --move web=n3\n  holdfast whatif --drain n1\n"
             "  holdfast whatif --set group:web:PreferredOwners=n3,n1 --start n3",
             suppose, what_if);
  const auto several = [&](const char* name, std::vector<std::string>& into, const char* help) {
    one_each_time(v->add_option(name, into, help));
  };
  several("--fail", suppose->fail, "Assume that this node fails");
  several("--start", suppose->start, "Assume that this node starts");
  several("--drain", suppose->drain, "Assume that this node is paused and drained");
  several("--move", suppose->move, "Assume a move: GROUP=NODE, or GROUP for the best node");
  v->add_flag("--force", suppose->force, "Assume 'holdfast group move --force'");
  several("--set", suppose->set,
          "Assume a setting: Property=Value after cluster:, group:NAME: or resource:NAME:");
  v->add_option("--at", suppose->at, "Assume this time, such as 03:00 or '2026-12-24 03:00'");

  auto output = std::make_shared<CollectOptions>();
  v = r.verb(root, "report", "Collect diagnostic data into a .tar.gz file, without secrets",
             "  holdfast report\n  holdfast report --output /tmp/case-17.tar.gz\n  holdfast report "
             "--all-nodes --around web@20261220T020304      add all nodes, and the logs around a "
             "failover\nThe command works without holdfastd, and lists the missing parts. For a full report "
             "of another node, ssh must work without a prompt.",
             output, collect_report);
  r.here(v);
  v->add_option("-o,--output", output->output, "Write to this file");
  v->add_flag("--all-nodes", output->all_nodes, "Include a directory for each node");
  v->add_option("--around", output->around,
                "Include the logs around this failover from 'holdfast postmortem --list'")
      ->option_text("ID");
  one_each_time(v->add_option("--ssh", output->ssh, "Set an option of ssh_config(5), such as User=root"))
      ->option_text("NAME=VALUE");

  r.verb(root, "version", "Show the versions of this command and of holdfastd", "  holdfast version --json",
         std::make_shared<NoOptions>(), version);
}

}  // namespace holdfast::cli
