#include "check/cluster/drill.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/time_option.h"
#include "frontends/cli/verbs.h"
#include "model/properties/bounds.h"

namespace holdfast::cli {
namespace {

using Action = int (*)(Context&, const ChangeOptions&);

// A change of one named object.
CLI::App* change(Registry& r, CLI::App* parent, const char* name, const char* help, const char* examples,
                 std::shared_ptr<ChangeOptions>* options, Action action) {
  auto o = std::make_shared<ChangeOptions>();
  if (options) *options = o;
  auto* v = r.verb(parent, name, help, examples, o, action);
  v->add_option("NAME", o->object, "its name")->required();
  return v;
}

void add_properties(CLI::App* v, const std::shared_ptr<ChangeOptions>& o, bool can_unset) {
  v->add_option("PROPERTY", o->properties, "Name=Value; lists as Name=a,b,c");
  one_each_time(
      v->add_option("--from-file", o->from_file,
                    "Name=FILE: a secret that others must not see in the list of processes; of a list "
                    "one item a line; -: standard input"));
  if (can_unset) one_each_time(v->add_option("--unset", o->unset, "back to the default"));
}

void show(Registry& r, CLI::App* parent, const char* help, int (*list)(Context&, const NoOptions&),
          int (*one)(Context&, const ShowOptions&), const char* list_example, const char* show_example) {
  r.verb(parent, "list", help, list_example, std::make_shared<NoOptions>(), list);
  auto o = std::make_shared<ShowOptions>();
  auto* v =
      r.verb(parent, "show", "everything about one, properties with their defaults", show_example, o, one);
  v->add_option("NAME", o->object, "its name")->required();
}

}  // namespace

void add_node_verbs(CLI::App* root, Registry& r) {
  CLI::App* node = r.noun(root, "node", "nodes of the cluster");
  const auto invite = [&](const char* name, const char* help, const char* examples, auto action) {
    const auto o = std::make_shared<NodeAddOptions>();
    const bool replaces = name == std::string("replace");
    const std::string where =
        "\nTo be run on the node that has the authority key (where the cluster was created).";
    auto* v = r.verb(node, name, help, (examples + where).c_str(), o, action);
    r.here(v);  // its service is the one that lets the new node in
    v->add_option("NAME", o->name, "name of the node")->required();
    takes_time(v->add_option("--valid", o->valid_minutes, "minutes until the token expires, or 12h, 2d")
                   ->capture_default_str(),
               "min", 1, 10080);
    if (replaces) v->add_flag("--force", o->force, "also while the old machine is up");
    return one_each_time(v->add_option("--address", o->addresses,
                                       "NETWORK=ADDRESS of the new machine, once for each network"));
  };
  invite("add", "let another host join; prints the command to run there",
         "  holdfast node add n2 --address lan=192.0.2.12 --address san=198.51.100.12", node_add)
      ->required();
  invite("replace",
         "let a new machine take the place of a dead one: the same name, addresses and places in all lists",
         "  holdfast node replace n2", node_replace);
  show(r, node, "all nodes and their states", node_list, node_show, "  holdfast node list --json",
       "  holdfast node show n1");

  std::shared_ptr<ChangeOptions> o;
  auto* v =
      change(r, node, "pause", "keep its groups but take no new ones",
             "  holdfast node pause n1\n  holdfast node pause n1 --drain     move its groups away, before "
             "maintenance",
             &o, node_pause);
  v->add_flag("--drain", o->drain, "move its groups to other nodes and wait for it");
  v->add_flag("--force", o->force, "leave groups that have nowhere to go");
  change(r, node, "resume", "take groups again", "  holdfast node resume n1", nullptr, node_resume);
  v = change(
      r, node, "maintenance",
      "for a time its resources outlive a restart of its service; nobody takes them over, even if it dies",
      "  holdfast node maintenance n1 --for 10m && systemctl restart holdfastd\n"
      "  holdfast node maintenance n1 --off",
      &o, node_maintenance);
  takes_time(v->add_option("--for", o->seconds, "so many seconds from now, or 10m, 2h"), "s",
             core::maintenance_min.ms() / 1000, core::maintenance_max.ms() / 1000);
  auto* off = v->add_flag("--off", o->off, "end it");
  v->add_flag("--force", o->force, "also while it is away: that machine is switched off")->needs(off);
  v = change(r, node, "stop",
             "move its groups away, then it leaves the cluster until its service is started again",
             "  holdfast node stop n1 --wait 300", &o, node_stop);
  v->add_flag("--force", o->force, "even when groups have nowhere to go");
  v = change(r, node, "evict", "remove it for good; its certificate is revoked",
             "  holdfast node stop n3 && holdfast node evict n3 --yes", &o, node_evict);
  v->add_flag("--force", o->force, "even while it is up");
}

void add_group_verbs(CLI::App* root, Registry& r) {
  CLI::App* group = r.noun(root, "group", "groups: what moves between nodes as one");
  std::shared_ptr<ChangeOptions> o;
  auto* v = change(
      r, group, "create", "make a group",
      "  holdfast group create web PreferredOwners=n1,n2 AutoFailbackType=1\n"
      "  holdfast group create db --template postgresql Version=15 Device=naa.6001405… Address=192.0.2.80",
      &o, group_create);
  v->add_option("--template", o->from_template,
                "with the resources that this template makes; properties are its parameters, too")
      ->option_text("NAME");
  add_properties(v, o, false);
  v = change(r, group, "delete", "delete a group that is offline",
             "  holdfast group offline web && holdfast group delete web --force", &o, group_delete);
  v->add_flag("--force", o->force, "with its resources");
  v = change(r, group, "set", "change properties",
             "  holdfast group set web FailoverThreshold=5 FailbackWindowStart=22 FailbackWindowEnd=6\n"
             "  holdfast group set web --unset FailbackWindowStart",
             &o, group_set);
  add_properties(v, o, true);
  v = change(r, group, "online", "bring all its resources online, in the order of their dependencies",
             "  holdfast group online web\n  holdfast group online web --node n2 --wait 120", &o,
             group_online);
  v->add_option("--node", o->target, "where");
  v->add_flag("--force", o->force, "even when no node can run it now: it starts as soon as one can");
  change(r, group, "offline", "take all its resources offline", "  holdfast group offline web --wait 300", &o,
         group_offline);
  r.here(change(r, group, "prepare",
                "Reserve the disks on this node, create file systems on empty disks, and mount them",
                "  holdfast group prepare db", &o, group_prepare));
  change(r, group, "restart",
         "Stop and start its resources on the same node, which applies changed properties",
         "  holdfast group restart web", &o, group_restart);
  v = change(r, group, "move", "orderly move to another node; leaves no lasting preference behind",
             "  holdfast group move web n2\n  holdfast group move web          to the best possible node", &o,
             group_move);
  v->add_option("NODE", o->target, "where; nothing: the best possible");
  v->add_flag("--force", o->force,
              "even while it is on its way to another node, or beside a group that it is kept apart from");
  auto drilled = std::make_shared<DrillOptions>();
  v = r.verb(
      group, "drill",
      "each node looks whether it could take a group now, without moving it; exit status 1: one could not",
      "  holdfast group drill web\n  holdfast group drill            all groups", drilled, group_drill);
  auto* drilled_group = v->add_option("NAME", drilled->group, "the group; nothing: all of them");
  v->add_flag(
       "--scheduled", drilled->scheduled,
       "for a timer on every node: looks only where the quorum is owned, and tells whoever gets alerts")
      ->excludes(drilled_group);
  auto described = std::make_shared<ShowOptions>();
  v = r.verb(group, "templates", "groups that many people need, for 'group create --template'",
             "  holdfast group templates\n  holdfast group templates postgresql", described, group_templates);
  r.here(v);
  v->add_option("NAME", described->object, "a template, or the path of one; nothing: all of them");
  show(r, group, "all groups: state, owner, and why", group_list, group_show, "  holdfast group list",
       "  holdfast group show web --json");
}

void add_resource_verbs(CLI::App* root, Registry& r) {
  CLI::App* resource = r.noun(root, "resource", "resources: disks, file systems, addresses, programs");
  std::shared_ptr<ChangeOptions> o;
  auto* v = change(
      r, resource, "create", "make a resource in a group",
      "  holdfast resource create web-disk --group web --type physical-disk Device=naa.6001405…\n"
      "  holdfast resource create web-fs --group web --type filesystem MountPoint=/srv/web \\\n"
      "      Dependencies=web-disk\n"
      "  holdfast resource create web-ip --group web --type ip-address Address=192.0.2.80 PrefixLength=24\n"
      "  holdfast resource create web-app --group web --type generic-program \\\n"
      "      'CommandLine=/usr/bin/app --port 80' Dependencies=web-fs,web-ip",
      &o, resource_create);
  v->add_option("--group", o->group, "group it belongs to")->required();
  v->add_option("--type", o->type, "physical-disk, filesystem, ip-address, generic-program, …")->required();
  v->add_flag("--force", o->force, "also of a type that the cluster does not know yet");
  add_properties(v, o, false);
  v = change(r, resource, "delete", "delete a resource that is offline",
             "  holdfast resource offline web-app && holdfast resource delete web-app", &o, resource_delete);
  v->add_flag("--force", o->force, "also one that is offline but wanted online, or that others depend on");
  v = change(r, resource, "set", "change properties and parameters",
             "  holdfast resource set web-app RestartThreshold=5 RestartPeriod=600000\n"
             "  holdfast resource set web-fs MountOptions=noatime    read when it next comes online",
             &o, resource_set);
  add_properties(v, o, true);
  change(r, resource, "online", "bring it online, and what it depends on",
         "  holdfast resource online web-app", &o, resource_online);
  change(r, resource, "offline", "take it offline, and what depends on it",
         "  holdfast resource offline web-app", &o, resource_offline);
  change(r, resource, "restart",
         "Stop and start the resource and its dependents on the same node, which applies changed properties",
         "  holdfast resource restart web-app", &o, resource_restart);
  v = change(r, resource, "move", "put it into another group", "  holdfast resource move web-app other-group",
             &o, resource_move);
  v->add_option("GROUP", o->target, "the other group")->required();
  v->add_flag("--force", o->force, "with everything that it is tied to by dependencies");
  change(r, resource, "fail", "play a failure, to see what the policy does",
         "  holdfast resource fail web-app", &o, resource_fail);
  auto f = std::make_shared<FeedbackOptions>();
  v = r.verb(
      resource, "feedback",
      "what the application thinks of a node: its group avoids nodes with a low score, and never goes to one "
      "with a veto",
      "  holdfast resource feedback pg --node n3 --score 20 --text 'the replica is behind' --seconds 300\n"
      "  holdfast resource feedback pg --node n3 --veto --text 'no licence'\n"
      "  holdfast resource feedback pg --node n3     takes back what was said",
      f, resource_feedback);
  v->add_option("NAME", f->resource, "the resource")->required();
  v->add_option("--node", f->node, "the node that it is about")->required();
  auto* score =
      v->add_option("--score", f->score, "0 to 100; below 50 the node is avoided")->check(CLI::Range(0, 100));
  v->add_flag("--veto", f->veto, "never there")->excludes(score);
  v->add_option("--text", f->text, "why, for people");
  takes_time(v->add_option("--seconds", f->seconds, "forgotten after so long, or 10m, 2h; 0: never"), "s", 0,
             UINT32_MAX);
  show(r, resource, "all resources and their states", resource_list, resource_show,
       "  holdfast resource list", "  holdfast resource show web-ip");
}

}  // namespace holdfast::cli
