#include <algorithm>
#include <optional>

#include "base/text/env_file.h"
#include "base/text/saved_text.h"
#include "check/cluster/disk_argument.h"
#include "check/cluster/new_addresses.h"
#include "check/cluster/new_disks.h"
#include "frontends/cli/common/actions.h"
#include "frontends/cli/common/apply.h"
#include "frontends/cli/objects/absent_names.h"
#include "model/database/tree.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/properties/secrets.h"
#include "ops/input/time_zone.h"
#include "ops/input/unit_check.h"
#include "ops/nodes/recheck.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

using C = api::Command;

api::Command make(C::Verb verb, const ChangeOptions& o) {
  api::Command command;
  command.set_verb(verb);
  command.set_object(o.object);
  command.set_target(o.target);
  command.set_force(o.force);
  command.set_no_hold(o.no_hold);
  return command;
}

void add(api::Command& command, const char* name, const std::string& value) {
  auto* p = command.add_properties();
  p->set_name(name);
  p->set_value(value);
}

// Every property of this name is a list.
bool is_list(const std::string& name) {
  const auto& all = core::all_properties();
  return std::any_of(all.begin(), all.end(), [&](const auto& p) { return p.name == name; }) &&
         std::all_of(all.begin(), all.end(),
                     [&](const auto& p) { return p.name != name || p.kind == core::PropertyType::list; });
}

// Of a list each line is an item, whatever commas it has. One line of anything else is a value as it would be
// typed.
Status add_from_file(Context& context, const std::string& given, std::vector<api::Property>* out) {
  const size_t equals = given.find('=');
  if (equals == std::string::npos || equals == 0)
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse '{}': expected Name=FILE", given), 0,
                "Write for example --from-file Environment=/root/shop.env, or use - for standard input");
  const std::string name = given.substr(0, equals), file = given.substr(equals + 1);
  HOLDFAST_TRY(const std::string text, read_input(context, file, small_file_bytes_max));
  std::vector<std::string> lines;
  if (name == core::generic_program::Environment) {
    HOLDFAST_TRY(lines, parse_env_file(text, file));
  } else {
    for (auto& line : nonblank_lines(text)) lines.push_back(std::move(line.text));
  }
  if (lines.empty())
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot read the value: {} is empty", file), 0,
                "Use --unset to return to the default");
  api::Property& p = out->emplace_back();
  p.set_name(name);
  p.set_is_list(lines.size() > 1 || is_list(p.name()));
  if (!p.is_list())
    p.set_value(lines.front());
  else
    p.mutable_list()->Assign(lines.begin(), lines.end());
  return {};
}

// Not out of a status, which takes the longer the more groups there are.
template <core::Field F>
auto read_field(client::Client& client, const std::string& path, const F& field) {
  return client.read_tree(path, service_timeout, 1).transform([&](const tree::Tree& read) {
    core::Tree::Key found;
    for (const auto& key : read.keys())
      if (key.path() == path) found.values.insert(key.values().begin(), key.values().end());
    return found.get(field);
  });
}

// " on n2": where a group is.
Remark place_of(const std::string& group, const char* word = " on ") {
  return [group, word](client::Client& client) -> Result<std::string> {
    HOLDFAST_TRY(const auto owner, read_field(client, core::group_path(group), core::group::Owner));
    HOLDFAST_TRY(const auto name, read_field(client, core::node_path(NodeId{owner}), core::node::Name));
    return name.empty() ? name : word + name;
  };
}
// The same for the group of a resource.
Remark place_of_resource(const std::string& resource) {
  return [resource](client::Client& client) -> Result<std::string> {
    HOLDFAST_TRY(const auto group, read_field(client, core::resource_path(resource), core::resource::Group));
    return place_of(group)(client);
  };
}

// Where the groups are that a node had.
Remark fate_of_groups(Context& context, const std::string& node) {
  if (context.json || context.wait_seconds == 0) return {};
  auto client = connect(context);
  auto before = client ? client->overview(service_timeout) : Result<api::Status>(fail(client.error()));
  if (!before) return {};  // the command itself will say so
  std::vector<std::string> had;
  for (const auto& group : before->groups())
    if (group.owner() == node && group.instance_of().empty()) had.push_back(group.name());
  return [had, node](client::Client& after) -> Result<std::string> {
    HOLDFAST_TRY(const auto status, after.overview(service_timeout));
    std::string out;
    for (const auto& group : status.groups()) {
      if (!is_in(group.name(), had)) continue;
      out += (out.empty() ? "; " : ", ") + ("group '" + group.name() + "' ") +
             (group.owner() == node ? "stays there"
                                    : fmt::format("is {} on {}", group.state_text(), group.owner()));
    }
    return out.empty() ? "; it had no groups" : out;
  };
}

// Asks on a terminal before the command stops groups that it does not name. Returns an exit code if the user
// declines. If the preview fails, the command itself reports the cause.
int confirm_stopped_groups(Context& context, const api::Command& command) {
  if (!context.interactive || context.yes || context.wait_seconds == 0) return exit_ok;
  api::WhatIf supposed;
  *supposed.add_commands() = command;
  auto client = connect(context);
  const auto preview =
      client ? client->what_if(supposed, service_timeout) : Result<api::Forecast>(fail(client.error()));
  if (!preview || preview->stopped().empty()) return exit_ok;
  std::string names;
  for (const auto& name : preview->stopped()) append_item(names, ", ", "'" + in_one_line(name) + "'");
  return confirm(context, "This also stops the groups " + names);
}

// Shows the effects of `resource set`, and asks on a terminal before a resource stops. Returns an exit code if
// the command must not run. If the preview fails, the command itself reports the cause.
std::optional<int> preview_settings(Context& context, const api::Command& command, bool dry_run) {
  // A preview copies the database, and only these properties start or stop resources.
  if (!dry_run && std::ranges::none_of(command.properties(), [](const api::Property& p) {
        return p.name() == core::resource::Dependencies || p.name() == core::resource::PossibleOwners;
      }))
    return std::nullopt;
  api::Apply changes;
  api::WhatIf supposed;
  *changes.add_commands() = *supposed.add_commands() = command;
  const auto preview = connect(context).and_then([&](auto client) -> Result<api::Response> {
    if (dry_run)
      RETURN_IF_ERROR(client.what_if(supposed, service_timeout));  // A batch is validated less strictly.
    return submit_changes(client, changes, true);
  });
  if (!preview) return dry_run ? std::optional(report_service(context, preview.error())) : std::nullopt;
  const core::Effects effects(preview->effects().begin(), preview->effects().end());
  const std::string stops = print_effects(context, effects);
  if (!dry_run) {
    if (context.json && !stops.empty()) print_warning(context, "This changes the resource" + stops);
    const int no =
        stops.empty() ? exit_ok : confirm_on_terminal(context, "This changes the resource" + stops);
    return no == exit_ok ? std::nullopt : std::optional(no);
  }
  core::hide_secrets(changes.mutable_commands(0));
  if (!preview->message().empty()) print_warning(context, preview->message());
  if (context.json)
    print_json(context.out, changes_json(changes, 0, effects));
  else
    context.out << "Dry run: the change is valid, and nothing was changed\n";
  return exit_ok;
}

// Expands a suffix in the Device of a physical-disk, and asks. Returns an exit code.
int confirm_disk_suffix(Context& context, const ChangeOptions& o, api::Property* property) {
  if (property->name() != "Device" || !is_disk_suffix(property->value())) return exit_ok;
  const auto type =
      !o.type.empty() ? Result<std::string>(o.type) : connect(context).and_then([&](auto client) {
        return read_field(client, core::resource_path(o.object), core::resource::Type);
      });
  if (!type) return report_service(context, type.error());
  if (*type != core::physical_disk::type_name) return exit_ok;
  if (const int no = expand_disk_suffix(context, DiskAccess::write, property->mutable_value())) return no;
  return confirm(context, fmt::format("Resource '{}' will reserve this disk", o.object));
}

int run(Context& context, api::Command command, const ChangeOptions& o, bool waits, const std::string& done,
        const Remark& where = {}) {
  auto properties = parse_properties(o.properties, o.unset);
  if (!properties) return report(context, properties.error(), exit_usage);
  if (command.verb() == C::RESOURCE_CREATE || command.verb() == C::RESOURCE_SET)
    for (auto& property : *properties)
      if (const int no = confirm_disk_suffix(context, o, &property)) return no;
  for (const auto& given : o.from_file)
    if (auto added = add_from_file(context, given, &*properties); !added)
      return report(context, added.error(), exit_usage);
  const bool of_group = command.verb() == C::GROUP_CREATE || command.verb() == C::GROUP_SET;
  const bool of_resource = command.verb() == C::RESOURCE_CREATE || command.verb() == C::RESOURCE_SET ||
                           command.verb() == C::RESOURCE_TYPE_SET;
  std::vector<std::string> warnings;
  if (of_group || of_resource)
    warnings = time_unit_warnings(of_group ? core::Scope::group : core::Scope::resource, o.type, *properties);
  for (auto& p : *properties) *command.add_properties() = std::move(p);
  if (is_in(command.verb(),
            std::array{C::GROUP_SET, C::GROUP_ONLINE, C::GROUP_OFFLINE, C::GROUP_MOVE, C::GROUP_RESTART,
                       C::RESOURCE_OFFLINE, C::RESOURCE_RESTART, C::NODE_PAUSE, C::NODE_STOP}))
    if (const int no = confirm_stopped_groups(context, command)) return no;
  if (command.verb() == C::RESOURCE_CREATE || command.verb() == C::RESOURCE_SET)
    if (const Status safe = accept_new_disks(context, {command}, o.force); !safe)
      return report_service(context, safe.error());
  if (!o.force && (command.verb() == C::RESOURCE_CREATE || command.verb() == C::RESOURCE_SET))
    if (const Status unused = refuse_used_addresses(context, {command}); !unused)
      return report_service(context, unused.error());
  if (command.verb() == C::RESOURCE_SET) {
    warn_of_absent_names(context, command);
    if (const auto ended = preview_settings(context, command, o.dry_run)) return *ended;
  }
  const int exit_code = run_command(context, command, waits, done, where);
  if (exit_code != exit_ok) return exit_code;
  for (const auto& warning : warnings) print_warning(context, warning);
  warn_of_absent_disks(context, {command});
  return exit_ok;
}

int set(Context& context, C::Verb verb, const ChangeOptions& o, const std::string& what) {
  if (o.properties.empty() && o.unset.empty() && o.from_file.empty())
    return report(context,
                  {ErrorCode::invalid_argument, 0, "Cannot set properties: no property was given",
                   "Add Name=Value, --from-file Name=FILE, or --unset Name"},
                  exit_usage);
  return run(context, make(verb, o), o, false, fmt::format("set properties of {}", what));
}

// An edit of the configuration often comes directly before a restart, and holdfastd refuses the restart by the
// owner's last checks. Only root can reach the owner. If the status fails, the command itself reports the cause.
void repeat_checks(Context& context, const ChangeOptions& o, bool is_group) {
  if (o.force || context.wait_seconds == 0 || !context.environment.is_root()) return;
  auto client = connect(context);
  const auto status = client ? client->overview(service_timeout) : Result<api::Status>(fail(client.error()));
  if (!status) return;
  for (const auto& group : status->groups())
    if (is_group ? group.name() == o.object : is_in(o.object, group.resources()))
      if (const auto checked = current_start_problems(context, *client, group); !checked)
        print_warning(context, "Cannot repeat the checks of the owner: " + checked.error().text());
}

std::string named(const char* kind, const ChangeOptions& o) {
  return std::string(kind) + " '" + o.object + "'";
}

}  // namespace

int cluster_set(Context& c, const ChangeOptions& o) {
  ChangeOptions with_rule = o;
  for (auto& property : with_rule.properties)
    if (property.rfind("TimeZone=", 0) == 0 && property.size() > 9)
      property = "TimeZone=" + time_zone_rule(property.substr(9));
  return set(c, C::CLUSTER_SET, with_rule, "the cluster");
}

int cluster_maintenance(Context& c, const ChangeOptions& o) {
  bool good = o.object.empty() || o.object.rfind("group:", 0) == 0 || o.object.rfind("resource:", 0) == 0;
  if (!good)
    return report(
        c,
        {ErrorCode::invalid_argument, 0,
         fmt::format("Cannot change the maintenance mode of '{}': unknown kind of object", o.object),
         "Specify group:NAME or resource:NAME, or no argument for the whole cluster"},
        exit_usage);
  auto command = make(C::CLUSTER_MAINTENANCE, o);
  add(command, "Maintenance", o.off ? "0" : "1");
  std::string what = o.object.empty() ? "the cluster" : o.object;
  return run(
      c, command, o, false,
      o.off ? fmt::format("{} has left maintenance mode", what)
            : fmt::format("{} is in maintenance mode: failures are reported, but cause no restart or move",
                          what));
}

int cluster_upgrade(Context& c, const ChangeOptions& o) {
  return run(c, make(C::CLUSTER_UPGRADE, o), o, false,
             "The cluster uses the highest functional level that all nodes support");
}

int cluster_shutdown(Context& c, const ChangeOptions& o) {
  if (int no = confirm(c, "This takes every group offline and stops holdfastd on every node")) return no;
  return run(c, make(C::CLUSTER_SHUTDOWN, o), o, true, "The cluster is shutting down");
}

int quorum_move(Context& c, const ChangeOptions& o) {
  return run(c, make(C::QUORUM_MOVE, o), o, true, fmt::format("the quorum moved to {}", o.target));
}

int node_pause(Context& c, const ChangeOptions& o) {
  auto command = make(C::NODE_PAUSE, o);
  add(command, "Drain", o.drain ? "1" : "0");
  return run(c, command, o, o.drain, "paused " + named("node", o),
             o.drain ? fate_of_groups(c, o.object) : Remark());
}
int node_resume(Context& c, const ChangeOptions& o) {
  return run(c, make(C::NODE_RESUME, o), o, false, "resumed " + named("node", o));
}
int node_maintenance(Context& c, const ChangeOptions& o) {
  if (o.off == (o.seconds != 0))
    return report(
        c,
        {ErrorCode::invalid_argument, 0, "Cannot change node maintenance: specify either a duration or --off",
         "Use --for 10m or --off"},
        exit_usage);
  const std::string node = named("node", o), time = std::to_string(o.seconds) + " s";
  if (!o.off || o.force)
    if (int no = confirm(
            c, o.off ? fmt::format("Unless {} is switched off, its programs may run on two nodes after this",
                                   node)
                     : fmt::format("For {}, the groups of {} will not fail over, even if the node dies", time,
                                   node)))
      return no;
  auto command = make(C::NODE_MAINTENANCE, o);
  add(command, "Seconds", std::to_string(o.seconds));
  return run(
      c, command, o, true,
      o.off ? fmt::format("{} has left maintenance", node)
            : fmt::format("For {}, the resources of {} keep running without holdfastd, and do not fail over",
                          time, node));
}
int node_stop(Context& c, const ChangeOptions& o) {
  return run(c, make(C::NODE_STOP, o), o, true, "stopped " + named("node", o), fate_of_groups(c, o.object));
}
int node_evict(Context& c, const ChangeOptions& o) {
  if (int no = confirm(
          c, fmt::format("This permanently removes node '{}' from the cluster and revokes its certificate",
                         o.object)))
    return no;
  return run(c, make(C::NODE_EVICT, o), o, false, "evicted " + named("node", o));
}

int group_create(Context& c, const ChangeOptions& o) {
  if (!o.from_template.empty()) return group_from_template(c, o);
  return run(c, make(C::GROUP_CREATE, o), o, false, "created " + named("group", o));
}
int group_delete(Context& c, const ChangeOptions& o) {
  if (o.force)
    if (int no = confirm(c, fmt::format("This deletes group '{}' with all its resources", o.object)))
      return no;
  return run(c, make(C::GROUP_DELETE, o), o, false, "deleted " + named("group", o));
}
int group_set(Context& c, const ChangeOptions& o) {
  return set(c, C::GROUP_SET, o, named("group", o));
}
int group_online(Context& c, const ChangeOptions& o) {
  return run(c, make(C::GROUP_ONLINE, o), o, true, named("group", o) + " is online", place_of(o.object));
}
int group_offline(Context& c, const ChangeOptions& o) {
  return run(c, make(C::GROUP_OFFLINE, o), o, true, named("group", o) + " is offline");
}
int group_restart(Context& c, const ChangeOptions& o) {
  repeat_checks(c, o, true);
  return run(c, make(C::GROUP_RESTART, o), o, true, "restarted " + named("group", o), place_of(o.object));
}
int group_move(Context& c, const ChangeOptions& o) {
  return run(c, make(C::GROUP_MOVE, o), o, true, "moved " + named("group", o), place_of(o.object, " to "));
}

int resource_create(Context& c, const ChangeOptions& o) {
  auto command = make(C::RESOURCE_CREATE, o);
  add(command, "Group", o.group);
  add(command, "Type", o.type);
  return run(c, command, o, false, fmt::format("created {} in group '{}'", named("resource", o), o.group));
}
int resource_delete(Context& c, const ChangeOptions& o) {
  if (int no = confirm_on_terminal(
          c,
          fmt::format("This deletes {} with its settings and all stored versions of its checkpointed files",
                      named("resource", o))))
    return no;
  return run(c, make(C::RESOURCE_DELETE, o), o, false, "deleted " + named("resource", o));
}
int resource_set(Context& c, const ChangeOptions& o) {
  return set(c, C::RESOURCE_SET, o, named("resource", o));
}
int resource_online(Context& c, const ChangeOptions& o) {
  auto command = make(C::RESOURCE_ONLINE, o);
  command.clear_target();
  if (!o.target.empty()) {
    if (int no =
            confirm(c, fmt::format("This starts the mirror on '{}' alone. Writes that reached only the other "
                                   "half are lost permanently, because that half will be overwritten",
                                   o.target)))
      return no;
    add(command, "Survivor", o.target);
  }
  const int exit_code =
      run(c, command, o, true, named("resource", o) + " is online", place_of_resource(o.object));
  if (exit_code == exit_ok || o.target.empty()) return exit_code;
  // The request must not overwrite a half after this command has reported a failure.
  command.clear_properties();
  add(command, "WithdrawSurvivor", "1");
  const auto withdrawn =
      connect(c).and_then([&](auto client) { return client.command(command, service_timeout); });
  if (!withdrawn && withdrawn.error().code != ErrorCode::not_found &&
      withdrawn.error().code != ErrorCode::invalid_argument &&
      withdrawn.error().code != ErrorCode::permission)
    print_warning(c, fmt::format("Cannot withdraw the request: {}. Run: holdfast resource offline {}",
                                 withdrawn.error().text(), shell_word(o.object)));
  return exit_code;
}
int resource_offline(Context& c, const ChangeOptions& o) {
  return run(c, make(C::RESOURCE_OFFLINE, o), o, true, named("resource", o) + " is offline");
}
int resource_restart(Context& c, const ChangeOptions& o) {
  repeat_checks(c, o, false);
  return run(c, make(C::RESOURCE_RESTART, o), o, true, "restarted " + named("resource", o),
             place_of_resource(o.object));
}
int resource_move(Context& c, const ChangeOptions& o) {
  return run(c, make(C::RESOURCE_MOVE, o), o, true,
             fmt::format("moved {} to group '{}'", named("resource", o), o.target));
}
int resource_type_set(Context& c, const ChangeOptions& o) {
  return set(c, C::RESOURCE_TYPE_SET, o, named("resource type", o));
}

int resource_fail(Context& c, const ChangeOptions& o) {
  return run(c, make(C::RESOURCE_FAIL, o), o, false,
             fmt::format("simulated a failure of {}", named("resource", o)));
}

int resource_feedback(Context& c, const FeedbackOptions& o) {
  api::Command command;
  command.set_verb(C::RESOURCE_FEEDBACK);
  command.set_object(o.resource);
  command.set_target(o.node);
  if (o.score >= 0) add(command, "Score", std::to_string(o.score));
  if (o.veto) add(command, "Veto", "1");
  if (!o.text.empty()) add(command, "Text", o.text);
  if (o.seconds != 0) add(command, "Seconds", std::to_string(o.seconds));
  const std::string about = fmt::format("resource '{}' about node '{}'", o.resource, o.node);
  return run_command(
      c, command, false,
      (command.properties().empty() ? "Removed the feedback of " : "Recorded the feedback of ") + about);
}

}  // namespace holdfast::cli
