#include "check/cluster/drill.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/config_files/copy_config.h"
#include "frontends/cli/prepare/prepare.h"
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
  v->add_option("NAME", o->object, fmt::format("Name of the {}", parent->get_name()))->required();
  return v;
}

void add_properties(CLI::App* v, const std::shared_ptr<ChangeOptions>& o, bool can_unset) {
  v->add_option("PROPERTY", o->properties, "Name=Value, or Name=a,b,c for a list");
  one_each_time(v->add_option("--from-file", o->from_file,
                              "Read Name=FILE, which keeps a secret off the command line. A list has one "
                              "item per line, and - is standard input"));
  if (can_unset) one_each_time(v->add_option("--unset", o->unset, "Return this property to its default"));
}

void add_no_hold(CLI::App* v, ChangeOptions* o) {
  v->add_flag("--no-hold", o->no_hold,
              "Return when the moved groups are online, and not after they have run for 10 s. A node that "
              "stops then takes no failed group back");
}

void show(Registry& r, CLI::App* parent, const char* help, int (*list)(Context&, const NoOptions&),
          int (*one)(Context&, const ShowOptions&), const char* list_example, const char* show_example) {
  r.verb(parent, "list", help, list_example, std::make_shared<NoOptions>(), list);
  auto o = std::make_shared<ShowOptions>();
  auto* v =
      r.verb(parent, "show", "Show the state and all properties, including defaults", show_example, o, one);
  v->add_option("NAME", o->object, fmt::format("Name of the {}", parent->get_name()))->required();
}

void add_prepare_verb(Registry& r, CLI::App* group) {
  const auto o = std::make_shared<prepare::Options>();
  auto* v = r.verb(
      group, "prepare", "Reserve the disks on this node, create file systems on empty disks, and mount them",
      "  holdfast group prepare db\n  holdfast group prepare db --move-data Clients=192.0.2.0/24", o,
      prepare::run);
  r.here(v);
  v->add_option("NAME", o->group, "Name of the group")->required();
  auto* move = v->add_flag("--move-data", o->move_data,
                           "Also stop PostgreSQL or MariaDB, copy this node's data to the disk, configure "
                           "all nodes, and start the group");
  v->add_option("PARAMETER", o->parameters,
                "Clients=SUBNET lets that subnet log in to PostgreSQL with a password")
      ->needs(move);
  v->add_flag("--undo", o->undo, "Return to the data and configuration from before --move-data")
      ->excludes(move);
  v->add_flag("--dry-run", o->dry_run, "Check the nodes and show the plan of --move-data or --undo");
  one_each_time(v->add_option("--ssh", o->ssh, "Set an option of ssh_config(5), such as User=root"))
      ->option_text("NAME=VALUE");
}

void add_copy_config_verb(Registry& r, CLI::App* group) {
  const auto o = std::make_shared<config_files::Options>();
  auto* v =
      r.verb(group, "copy-config", "Copy the ConfigFiles of a group to its other possible owners, over ssh",
             "  holdfast group copy-config db\n  holdfast group copy-config db --from n2 --dry-run", o,
             config_files::run);
  r.here(v);
  v->add_option("NAME", o->group, "Name of the group")->required();
  v->add_option("--from", o->from, "Copy the files of this node. Default: the owner")->option_text("NODE");
  v->add_flag("--force", o->force,
              "Also replace newer files, and copy files that name the source's own address");
  v->add_flag("--dry-run", o->dry_run, "Only show the differences");
  one_each_time(v->add_option("--ssh", o->ssh, "Set an option of ssh_config(5), such as User=root"))
      ->option_text("NAME=VALUE");
}

}  // namespace

void add_node_verbs(CLI::App* root, Registry& r) {
  CLI::App* node = r.noun(root, "node", "Add, pause, stop and remove nodes");
  const auto invite = [&](const char* name, const char* help, const char* examples, auto action) {
    const auto o = std::make_shared<NodeAddOptions>();
    const bool replaces = name == std::string("replace");
    const std::string where =
        "\nRun this on one of the two nodes with the CA key. 'holdfast cluster authority' lists them.";
    auto* v = r.verb(node, name, help, (examples + where).c_str(), o, action);
    r.here(v);  // its service is the one that lets the new node in
    v->add_option("NAME", o->name, "Name of the node")->required();
    takes_time(v->add_option("--valid", o->valid_minutes,
                             "Keep the token valid for this many minutes, or for a time such as 12h")
                   ->capture_default_str(),
               "min", 1, 10080);
    if (replaces) v->add_flag("--force", o->force, "Replace the node even while the old machine is up");
    if (!replaces)
      v->add_flag("--renew", o->force, "Replace the unused token of a node that was already added");
    return one_each_time(v->add_option("--address", o->addresses,
                                       "NETWORK=ADDRESS of the new machine. Repeat it for each network"));
  };
  invite("add", "Add a node, and print the join command for that host",
         "  holdfast node add n2 --address lan=192.0.2.12 --address san=198.51.100.12", node_add)
      ->required();
  invite("replace",
         "Replace a dead machine. The new machine inherits its name, addresses and owner-list entries",
         "  holdfast node replace n2", node_replace);
  show(r, node, "List all nodes and their states", node_list, node_show, "  holdfast node list --json",
       "  holdfast node show n1");

  std::shared_ptr<ChangeOptions> o;
  auto* v =
      change(r, node, "pause", "Pause a node, so that it receives no new groups",
             "  holdfast node pause n1\n  holdfast node pause n1 --drain     move its groups away, before "
             "maintenance",
             &o, node_pause);
  v->add_flag("--drain", o->drain, "Move its groups to other nodes, and wait until they run there");
  v->add_flag("--force", o->force, "Leave groups in place if no other node can run them");
  add_no_hold(v, o.get());
  change(r, node, "resume", "Let a paused node receive groups again", "  holdfast node resume n1", nullptr,
         node_resume);
  v = change(r, node, "maintenance",
             "Keep a node's resources running while holdfastd restarts. They do not fail over, even if the "
             "node dies",
             "  holdfast node maintenance n1 --for 10m && systemctl restart holdfastd\n"
             "  holdfast node maintenance n1 --off",
             &o, node_maintenance);
  takes_time(v->add_option("--for", o->seconds,
                           "Stay in maintenance for this many seconds, or for a time such as 10m"),
             "s", core::maintenance_min.ms() / 1000, core::maintenance_max.ms() / 1000);
  auto* off = v->add_flag("--off", o->off, "Leave maintenance mode");
  v->add_flag("--force", o->force,
              "Leave maintenance although the node is unreachable. The machine must be switched off")
      ->needs(off);
  v = change(r, node, "stop", "Move the groups of a node away, and stop its holdfastd",
             "  holdfast node stop n1 --wait 300", &o, node_stop);
  v->add_flag("--force", o->force,
              "Stop the node even if no other node can run its groups, or the quorum needs its witness");
  add_no_hold(v, o.get());
  change(r, node, "confirm-off",
         "Confirm that a node is switched off, so that its groups start elsewhere. A wrong confirmation can "
         "destroy data",
         "  holdfast node confirm-off n1", nullptr, node_confirm_off);
  v = change(r, node, "evict", "Remove a node permanently, and revoke its certificate",
             "  holdfast node stop n3 && holdfast node evict n3 --yes", &o, node_evict);
  v->add_flag("--force", o->force, "Evict the node even while it is up");
}

void add_group_verbs(CLI::App* root, Registry& r) {
  CLI::App* group = r.noun(root, "group", "Manage groups, which contain the resources that move together");
  std::shared_ptr<ChangeOptions> o;
  auto* v = change(r, group, "create", "Create a group",
                   "  holdfast group create web PreferredOwners=n1,n2 AutoFailbackType=1\n"
                   "  holdfast group create db --template postgresql Device=naa.6001405… Address=192.0.2.80",
                   &o, group_create);
  v->add_option("--template", o->from_template,
                "Create the resources of this template. Give its parameters as properties")
      ->option_text("NAME");
  v->add_flag("--force", o->force,
              "Accept a value that looks mistyped, or a disk that cannot fail over safely")
      ->needs("--template");
  add_properties(v, o, false);
  v = change(r, group, "delete", "Delete a group that is offline",
             "  holdfast group offline web && holdfast group delete web --force", &o, group_delete);
  v->add_flag("--force", o->force, "Also delete its resources, and the relations that name it");
  v = change(r, group, "set", "Change properties",
             "  holdfast group set web FailoverThreshold=5 FailbackWindowStart=22 FailbackWindowEnd=6\n"
             "  holdfast group set web --unset FailbackWindowStart",
             &o, group_set);
  add_properties(v, o, true);
  v = change(r, group, "online", "Start all resources of a group in dependency order",
             "  holdfast group online web\n  holdfast group online web --node n2 --wait 120", &o,
             group_online);
  v->add_option("--node", o->target, "Start the group on this node");
  v->add_flag("--force", o->force, "Accept the order even if no node can run the group yet");
  change(r, group, "offline", "Stop all resources of a group", "  holdfast group offline web --wait 300", &o,
         group_offline);
  add_prepare_verb(r, group);
  add_copy_config_verb(r, group);
  v = change(r, group, "restart", "Restart a group on the same node, which applies changed properties",
             "  holdfast group restart web", &o, group_restart);
  v->add_flag("--force", o->force, "Restart even if a resource may not start again");
  v = change(r, group, "move", "Move a group to another node. This leaves no lasting preference",
             "  holdfast group move web n2\n  holdfast group move web          to the best possible node", &o,
             group_move);
  v->add_option("NODE", o->target, "The destination. Default: the best node");
  v->add_flag("--force", o->force, "Override a move in progress, or anti-affinity");
  add_no_hold(v, o.get());
  auto drilled = std::make_shared<DrillOptions>();
  v = r.verb(
      group, "drill",
      "Check whether each node could take a group, without moving it. Exit with 1 if a node is not ready",
      "  holdfast group drill web\n  holdfast group drill            all groups", drilled, group_drill);
  auto* drilled_group = v->add_option("NAME", drilled->group, "Name of the group. Default: all groups");
  v->add_flag("--scheduled", drilled->scheduled,
              "Run only on the quorum owner, and send findings as alerts (for the weekly timer)")
      ->excludes(drilled_group);
  auto described = std::make_shared<ShowOptions>();
  v = r.verb(group, "templates", "List the templates for 'group create --template'",
             "  holdfast group templates\n  holdfast group templates postgresql", described, group_templates);
  r.here(v);
  v->add_option("NAME", described->object, "The name or path of a template. Default: all templates");
  show(r, group, "List all groups with state, owner and reason", group_list, group_show,
       "  holdfast group list", "  holdfast group show web --json");
}

void add_resource_verbs(CLI::App* root, Registry& r) {
  CLI::App* resource =
      r.noun(root, "resource", "Manage resources such as disks, file systems, virtual IPs and services");
  std::shared_ptr<ChangeOptions> o;
  auto* v = change(
      r, resource, "create", "Create a resource in a group",
      "  holdfast resource create web-disk --group web --type physical-disk Device=naa.6001405…\n"
      "  holdfast resource create web-fs --group web --type filesystem MountPoint=/srv/web \\\n"
      "      Dependencies=web-disk\n"
      "  holdfast resource create web-ip --group web --type ip-address Address=192.0.2.80 PrefixLength=24\n"
      "  holdfast resource create web-app --group web --type generic-program \\\n"
      "      'CommandLine=/usr/bin/app --port 80' Dependencies=web-fs,web-ip",
      &o, resource_create);
  v->add_option("--group", o->group, "Add the resource to this group")->required();
  v->add_option("--type", o->type, "The resource type, such as filesystem or ip-address")->required();
  v->add_flag(
      "--force", o->force,
      "Accept an unknown resource type, a value that looks mistyped, or a disk that cannot fail over safely");
  add_properties(v, o, false);
  v = change(r, resource, "delete", "Delete a resource that is offline",
             "  holdfast resource offline web-app && holdfast resource delete web-app", &o, resource_delete);
  v->add_flag("--force", o->force, "Delete a stopped resource even if it should be online or has dependents");
  v = change(r, resource, "set", "Change properties and parameters",
             "  holdfast resource set web-app RestartThreshold=5 RestartPeriod=600000\n  holdfast resource "
             "set web-fs MountOptions=noatime    takes effect at the next start",
             &o, resource_set);
  v->add_flag("--force", o->force,
              "Accept a value that looks mistyped, or a disk that a running mirror uses or that cannot fail "
              "over safely");
  v->add_flag("--dry-run", o->dry_run, "Validate the change and show its effects, but do not make it");
  add_properties(v, o, true);
  v = change(r, resource, "online", "Start a resource and its dependencies",
             "  holdfast resource online web-app", &o, resource_online);
  v->add_option("--survivor", o->target,
                "Start an md-mirror on this physical-disk alone, and discard the data of the other half");
  v = change(r, resource, "offline", "Stop a resource and its dependents",
             "  holdfast resource offline web-app", &o, resource_offline);
  v->add_flag("--force", o->force, "Stop even the only complete half of a running mirror");
  v = change(
      r, resource, "restart",
      "Stop and start the resource and its dependents on the same node, which applies changed properties",
      "  holdfast resource restart web-app", &o, resource_restart);
  v->add_flag("--force", o->force, "Restart even if a resource may not start again");
  v = change(r, resource, "move", "Move a resource to another group",
             "  holdfast resource move web-app other-group", &o, resource_move);
  v->add_option("GROUP", o->target, "The destination group")->required();
  v->add_flag("--force", o->force, "Also move its dependencies and dependents");
  change(r, resource, "fail", "Simulate a failure, to test the restart and failover policy",
         "  holdfast resource fail web-app", &o, resource_fail);
  auto f = std::make_shared<FeedbackOptions>();
  v = r.verb(resource, "feedback",
             "Rate a node for a resource. Its group avoids a low score, and never starts on a vetoed node",
             "  holdfast resource feedback pg --node n3 --score 20 --text 'the replica is behind' --seconds "
             "300\n  holdfast resource feedback pg --node n3 --veto --text 'no licence'\n  holdfast resource "
             "feedback pg --node n3     remove the feedback",
             f, resource_feedback);
  v->add_option("NAME", f->resource, "Name of the resource")->required();
  v->add_option("--node", f->node, "Rate this node")->required();
  auto* score = v->add_option("--score", f->score, "Set a score from 0 to 100. A node below 50 is avoided")
                    ->check(CLI::Range(0, 100));
  v->add_flag("--veto", f->veto, "Forbid the node")->excludes(score);
  v->add_option("--text", f->text, "Show this reason to administrators");
  takes_time(
      v->add_option("--seconds", f->seconds,
                    "Expire after this many seconds, or after a time such as 10m. With 0, never expire"),
      "s", 0, UINT32_MAX);
  auto waited = std::make_shared<ShowOptions>();
  r.verb(resource, "wait",
         "Wait until a resource is online. For an md-mirror, also wait until its copy has finished",
         "  holdfast --wait 6h resource wait shop-mirror", waited, resource_wait)
      ->add_option("NAME", waited->object, "Name of the resource")
      ->required();
  show(r, resource, "List all resources and their states", resource_list, resource_show,
       "  holdfast resource list", "  holdfast resource show web-ip");
}

}  // namespace holdfast::cli
