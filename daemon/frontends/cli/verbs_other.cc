#include "frontends/cli/common/actions.h"
#include "frontends/cli/verbs.h"
#include "ops/report/report.h"

namespace holdfast::cli {

void add_other_verbs(CLI::App* root, Registry& r) {
  CLI::App* quorum = r.noun(root, "quorum", "the quorum: who may act");
  r.verb(quorum, "status", "owner, reservation key, log, beacon", "  holdfast quorum status --json",
         std::make_shared<NoOptions>(), quorum_status);
  auto move = std::make_shared<ChangeOptions>();
  auto* v = r.verb(quorum, "move", "let another node own the quorum", "  holdfast quorum move n2", move,
                   quorum_move);
  v->add_option("NODE", move->target, "the new owner")->required();
  v->add_flag("--force", move->force, "even while another move is under way");
  auto replace = std::make_shared<ChangeOptions>();
  v = r.verb(
      quorum, "replace", "let another LUN be the quorum, while the cluster runs",
      "  holdfast quorum replace iscsi://198.51.100.30:3260/iqn.2026-11.example:q/0\n"
      "The device is named alike on every node; logins stay as they are. Leave the old LUN there until every "
      "node has been up once: it leads them to the new one.",
      replace, quorum_replace);
  v->add_option("DEVICE", replace->target, "iscsi://… or /dev/disk/by-id/…; -: a line of standard input")
      ->required();

  auto verify = std::make_shared<VerifyOptions>();
  v = r.verb(
      quorum, "verify", "read all of the quorum LUN, as the next start would; changes nothing",
      "  holdfast quorum verify\n  holdfast quorum verify --updates 20      and the newest of its log\n"
      "Exit code 1 when the cluster could not start from it.",
      verify, quorum_verify);
  r.here(v);
  v->add_option("--device", verify->device, "another one than the configuration names");
  v->add_option("--updates", verify->updates, "show so many of the newest updates in the log");
  auto rebuild = std::make_shared<RebuildOptions>();
  v = r.verb(quorum, "rebuild",
             "make the quorum LUN anew from this node's replica, when it is lost or damaged",
             "  holdfast quorum rebuild\nStop the service on every node first, and run it where 'holdfast "
             "quorum verify' shows the "
             "newest replica.",
             rebuild, quorum_rebuild);
  r.here(v);
  v->add_option("--from", rebuild->from, "a file of 'holdfast backup create' instead of the replica");
  v->add_flag("--force", rebuild->force,
              "overwrite what is on the device, even when it is not of this cluster");

  CLI::App* disk = r.noun(root, "disk", "shared disks");
  auto probe = std::make_shared<ProbeOptions>();
  v = r.verb(disk, "probe", "can these disks be used, and what is on them? Changes nothing",
             "  holdfast disk probe /dev/disk/by-id/wwn-0x6001405…\n"
             "  holdfast disk probe iscsi://198.51.100.20:3260/iqn.2026-11.example:q/0",
             probe, disk_probe);
  r.here(v);
  v->add_option("DEVICE", probe->devices, "/dev/… or iscsi://…")->required();
  v->add_option("--initiator", probe->initiator, "iSCSI initiator name; default from the configuration");
  v->add_flag("--exercise", probe->exercise,
              "try reservations with scratch keys; refused when anybody is registered");

  auto release = std::make_shared<ReleaseOptions>();
  v = r.verb(
      disk, "release",
      "end the reservation of a disk that no resource uses any more; a disk of the cluster stays reserved "
      "until then",
      "  holdfast disk release /dev/disk/by-id/wwn-0x6001405…", release, disk_release);
  r.here(v);
  v->add_option("DEVICE", release->device, "/dev/… or iscsi://…")->required();
  v->add_option("--initiator", release->initiator, "iSCSI initiator name; default from the configuration");
  v->add_flag("--force", release->force,
              "even when another cluster reserved it, or when the service cannot be asked who uses it");

  auto grow = std::make_shared<GrowOptions>();
  v = r.verb(disk, "grow",
             "a LUN was enlarged: the disk of a resource, and what lies on it, become as large while they "
             "are online",
             "  holdfast disk grow db-disk", grow, disk_grow);
  r.here(v);
  v->add_option("RESOURCE", grow->resource, "a physical-disk that is online on this node")->required();

  auto dismount = std::make_shared<DismountOptions>();
  v = r.verb(disk, "dismount",
             "take a file system off this node, whoever holds it: programs are asked to end, then lose their "
             "files, then are killed",
             "  holdfast disk dismount /dev/sdb1 --explain      who holds it; changes nothing\n"
             "  holdfast disk dismount /dev/sdb1",
             dismount, disk_dismount);
  r.here(v);
  v->add_option("DEVICE", dismount->device, "/dev/…, never the mount point")->required();
  v->add_flag("--explain", dismount->explain, "only show mounts, what lies on it, and holders");
  v->add_flag("--kill", dismount->kill, "end who holds it, instead of taking only its files away");
  v->add_flag("--force", dismount->force, "also a file system that a resource of the cluster has");

  auto follow = std::make_shared<EventsOptions>();
  v = r.verb(root, "events", "what happened: states, regroups, quorum, with causes",
             "  holdfast events\n  holdfast events --follow\n  holdfast events --kinds      what there is, "
             "and what it "
             "means\n"
             "  holdfast events --follow --json | jq -r '.kind'      one JSON object a line, all kinds",
             follow, events);
  v->add_flag("-f,--follow", follow->follow, "go on as they come");
  v->add_flag("--no-history", follow->no_history, "only new ones");
  v->add_flag("--all", follow->all,
              "internal ones too, such as every value of the database; --json has them");
  one_each_time(v->add_option("--kind", follow->only, "only events of this kind"));
  v->add_flag("--kinds", follow->kinds, "list the kinds of events instead");

  r.verb(root, "watch", "the cluster live in a terminal: what it does now, why, and keys to act",
         "  holdfast watch          ?: keys", std::make_shared<NoOptions>(), watch);

  CLI::App* why = r.noun(root, "why", "why something is where and how it is, and who else could have it");
  auto group = std::make_shared<ShowOptions>();
  v = r.verb(why, "group", "every node with its reason, and how the group came where it is",
             "  holdfast why group web", group, why_group);
  v->add_option("NAME", group->object, "its name")->required();
  auto resource = std::make_shared<ShowOptions>();
  v = r.verb(why, "resource", "what keeps it from being online, and what happened to it",
             "  holdfast why resource web-app", resource, why_resource);
  v->add_option("NAME", resource->object, "its name")->required();

  auto past = std::make_shared<PostmortemOptions>();
  v = r.verb(
      root, "postmortem", "a failover from its first cause to the last resource online, as all nodes saw it",
      "  holdfast postmortem              the newest\n  holdfast postmortem --list\n"
      "  holdfast postmortem web          the newest of a group\n  holdfast postmortem web@20261220T020304",
      past, postmortem);
  r.here(v);  // it reads the journal
  v->add_option("ID", past->id, "of --list, or a group");
  v->add_flag("--list", past->list, "all that are known");
  v->add_option("--days", past->days, "look so far back")->capture_default_str()->check(CLI::Range(1, 3650));

  auto suppose = std::make_shared<WhatIfOptions>();
  v = r.verb(root, "whatif", "what would come of it: which groups would go where, and why. Changes nothing",
             "  holdfast whatif --fail n2\n  holdfast whatif --fail n2 --fail n3 --at 03:00\n"
             "  holdfast whatif --move web=n3\n  holdfast whatif --drain n1\n"
             "  holdfast whatif --set group:web:PreferredOwners=n3,n1 --start n3",
             suppose, what_if);
  const auto several = [&](const char* name, std::vector<std::string>& into, const char* help) {
    one_each_time(v->add_option(name, into, help));
  };
  several("--fail", suppose->fail, "a node that is suddenly gone");
  several("--start", suppose->start, "a node that comes back");
  several("--drain", suppose->drain, "a node that is paused and emptied");
  several("--move", suppose->move, "GROUP=NODE, or GROUP for the best possible node");
  v->add_flag("--force", suppose->force, "as 'holdfast group move --force' would");
  several("--set", suppose->set, "cluster:, group:NAME: or resource:NAME: and Property=Value");
  v->add_option("--at", suppose->at, "when: 03:00, or '2026-12-24 03:00'");

  auto output = std::make_shared<CollectOptions>();
  v = r.verb(
      root, "report", "collect everything needed to explain a problem into one .tar.gz, without secrets",
      "  holdfast report\n  holdfast report --output /tmp/case-17.tar.gz\n"
      "  holdfast report --all-nodes --around web@20261220T020304      a folder a node, and the journals "
      "around a failover\n"
      "Works without a running service; says what is missing. Other nodes make their part when your ssh "
      "gets there without a question; else it is what their services tell.",
      output, collect_report);
  r.here(v);
  v->add_option("-o,--output", output->output, "file to write");
  v->add_flag("--all-nodes", output->all_nodes, "of every node, a folder each");
  v->add_option("--around", output->around, "a failover, as 'holdfast postmortem --list' names it")
      ->option_text("ID");
  one_each_time(v->add_option("--ssh", output->ssh, "an option of ssh_config(5): User=root, IdentityFile=…"))
      ->option_text("NAME=VALUE");

  r.verb(root, "version", "versions of this command and of the service", "  holdfast version --json",
         std::make_shared<NoOptions>(), version);
}

}  // namespace holdfast::cli
