#include "frontends/dbus/editing.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "check/cluster/new_disks.h"
#include "frontends/dbus/as_user.h"
#include "frontends/dbus/queries/agents.h"
#include "frontends/dbus/queries/readiness.h"
#include "model/configuration/expected.h"
#include "model/configuration/past.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "ops/configuration/changes.h"
#include "ops/configuration/modify.h"
#include "ops/input/template.h"
#include "ops/input/time_zone.h"
#include "ops/input/unit_check.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::dbus {
namespace {

using api::Command;
using client::Json;

// The stored settings of one object.
struct StoredObject {
  core::Tree keys;
  core::Settings exact;
  core::Settings shown;
  uint64_t secrets_version = 0;  // changes whenever a hidden value does
};

Result<std::string> key_of(const std::string& kind, const std::string& name) {
  if (kind == "cluster") return kind;
  if ((kind != "group" && kind != "resource") || !core::valid_component(name))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot read the settings of {} '{}': there is no such object", kind, name), 0,
                "Specify the kind cluster, group or resource, and the name of the group or resource");
  return kind == "group" ? core::group_path(name) : core::resource_path(name);
}

Result<StoredObject> read_object(client::Client& client, const std::string& kind, const std::string& name) {
  HOLDFAST_TRY(const std::string root, key_of(kind, name));
  HOLDFAST_TRY(const auto tree, ops::read_database(client, root, 1));
  if (!tree.exists(root))
    return fail(ErrorCode::not_found,
                fmt::format("Cannot read the settings of {} '{}': the {} does not exist", kind, name, kind));
  StoredObject object{.keys = tree};
  for (const std::string& path : {root, root + "/Parameters"})
    for (const auto& [property, value] : tree.key(path).values) {
      if (!core::is_configuration(path, property)) continue;
      object.exact[property] = value;
      object.shown[property] = core::for_everybody(tree, path, property, value);
      if (core::is_withheld(object.shown[property])) object.secrets_version = tree.key(path).changed_at;
    }
  return object;
}

Json settings_json(const StoredObject& object) {
  Json values = Json::object();
  for (const auto& [property, value] : object.shown)
    client::append_member(values, property,
                          value.has_list() ? client::value_json(value) : Json(core::display(value)));
  return Json{{"values", values}, {"secrets_version", object.secrets_version}};
}

std::unexpected<Error> changed_meanwhile(const std::string& what) {
  return fail(ErrorCode::conflict,
              fmt::format("Cannot make the change: another command has changed {} meanwhile", what), 0,
              "Review the current configuration, then repeat the change");
}

Status check_seen(const StoredObject& object, const Command& command, const std::string& seen_text) {
  const Json seen = Json::parse(seen_text, nullptr, false);
  if (!seen.is_object() || !seen.contains("values") || !seen["values"].is_object())
    return fail(ErrorCode::invalid_argument,
                "Cannot configure the cluster: the argument 'seen' is not an answer of Settings");
  const Json now = settings_json(object);
  const bool same_secrets = seen.value("secrets_version", Json()) == now["secrets_version"];
  std::vector<std::string> names{std::string(core::resource::Type.name)};
  for (const auto& property : command.properties()) names.push_back(property.name());
  for (const auto& name : names) {
    const auto shown = object.shown.find(name);
    if (seen["values"].value(name, Json()) != now["values"].value(name, Json()) ||
        (!same_secrets && shown != object.shown.end() && core::is_withheld(shown->second)))
      return changed_meanwhile(name);
  }
  return {};
}

// Replaces the marks for hidden items, and makes the command depend on the values that it was derived from.
Status tie_to_stored_values(client::Client& client, const std::string& seen, Command* command) {
  const Command::Verb verb = command->verb();
  const auto list_of = [](const api::Property& p) {
    return core::list_value({p.list().begin(), p.list().end()});
  };
  const bool has_mark = std::ranges::any_of(command->properties(),
                                            [&](const auto& p) { return core::is_withheld(list_of(p)); });
  if (verb == Command::GROUP_CREATE || verb == Command::RESOURCE_CREATE || (seen.empty() && !has_mark))
    return {};
  const char* kind = verb == Command::GROUP_SET ? "group" : "resource";
  HOLDFAST_TRY(const auto object,
               read_object(client, verb == Command::CLUSTER_SET ? "cluster" : kind, command->object()));
  if (!seen.empty()) RETURN_IF_ERROR(check_seen(object, *command, seen));
  for (auto& property : *command->mutable_properties()) {
    // holdfastd refuses the mark if the property has no value.
    const auto stored = object.exact.find(property.name());
    if (stored == object.exact.end() || !core::is_withheld(list_of(property))) continue;
    // A position is reliable only in the list that the caller has seen.
    if (size_t index = 0; !seen.empty())
      for (const auto& item : stored->second.list().items())
        std::replace(property.mutable_list()->begin(), property.mutable_list()->end(), kept_item(index++),
                     item);
    *property.mutable_list() = core::with_hidden_of(stored->second, list_of(property)).list().items();
  }
  core::expect_replaced_values(object.keys, command);
  return {};
}

Json result_json(api::Apply changes, const api::Response& response, std::vector<std::string> warnings) {
  for (const auto& effect : response.effects())
    if (effect.kind() == core::effect::stops) warnings.push_back(effect.text());
  Json steps = Json::array();
  for (auto& command : *changes.mutable_commands()) {
    core::hide_secrets(&command);
    const Json properties = client::to_json(command.properties());
    command.clear_properties();
    steps.push_back({{"action", core::describe(command)}, {"properties", properties}});
  }
  return {{"changes", steps},
          {"remark", response.message()},
          {"warnings", warnings},
          {"moves", Json::array()},
          {"sequence", response.sequence()}};
}

std::vector<std::string> unit_warnings(const Command& command) {
  const bool of_group = command.verb() == Command::GROUP_CREATE || command.verb() == Command::GROUP_SET;
  return ops::time_unit_warnings(of_group ? core::Scope::group : core::Scope::resource, "",
                                 {command.properties().begin(), command.properties().end()});
}

}  // namespace

Result<Json> read_settings(client::Client& client, const std::string& kind, const std::string& name) {
  HOLDFAST_TRY(const auto object, read_object(client, kind, name));
  return settings_json(object);
}

Result<Json> configure(const ops::Context& context, client::Client& client, Command command,
                       const std::string& seen, bool dry_run) {
  const auto verbs = {Command::CLUSTER_SET, Command::GROUP_CREATE, Command::GROUP_SET,
                      Command::RESOURCE_CREATE, Command::RESOURCE_SET};
  if (!is_in(command.verb(), verbs))
    return fail(ErrorCode::invalid_argument, "Cannot configure the cluster: the verb is not supported", 0,
                "Use cluster-set, group-create, group-set, resource-create or resource-set");
  for (auto& property : *command.mutable_properties())
    if (property.name() == core::cluster::TimeZone && !property.value().empty())
      property.set_value(ops::time_zone_rule(property.value()));
  // A caller who cannot read secrets must get the permission error, on which polkit is asked.
  RETURN_IF_ERROR(client.call(access_probe(), ops::service_timeout));
  RETURN_IF_ERROR(tie_to_stored_values(client, seen, &command));
  auto warnings = unit_warnings(command);
  if (!command.force()) {
    HOLDFAST_TRY(const auto unchecked, ops::refuse_unsafe_disks(context, {command}));
    warnings.insert(warnings.end(), unchecked.begin(), unchecked.end());
  }
  api::Apply changes;
  *changes.add_commands() = command;
  if (!dry_run) {
    HOLDFAST_TRY(const auto response, client.command(command, ops::service_timeout));
    return result_json(changes, response, warnings);
  }
  // The what-if validates as strictly as the command itself. Only the batch returns the remarks.
  api::WhatIf supposed;
  *supposed.add_commands() = command;
  HOLDFAST_TRY(const auto forecast, client.what_if(supposed, ops::service_timeout));
  HOLDFAST_TRY(const auto response, ops::submit_changes(client, changes, true));
  warnings.insert(warnings.end(), forecast.warnings().begin(), forecast.warnings().end());
  Json result = result_json(changes, response, warnings);
  result["moves"] = client::to_json(forecast)["moves"];
  HOLDFAST_TRY(result["readiness"], planned_readiness(context, client, changes));
  return result;
}

Result<Json> roll_back(client::Client& client, uint64_t sequence, bool redacted,
                       const std::optional<std::vector<std::string>>& seen, bool dry_run) {
  api::Apply shown;
  std::string warning;
  core::Effects effects;
  bool differs = false;
  HOLDFAST_TRY(const auto response,
               ops::read_then_write(client, "", [&](const core::Tree& present) -> Result<api::Response> {
                 HOLDFAST_TRY(const auto changes,
                              ops::plan_rollback(client, present, sequence, {}, &warning, &effects));
                 shown = changes;
                 if (redacted)
                   for (auto& command : *shown.mutable_commands()) core::hide_secrets(&command);
                 // A caller who cannot read secrets sees other changes, and must get the permission error
                 // first.
                 if (seen) RETURN_IF_ERROR(client.call(access_probe(), ops::service_timeout));
                 differs = seen && ops::changes_json(shown, 0)["changes"] != Json(*seen);
                 return differs ? api::Response() : ops::submit_changes(client, changes, dry_run);
               }));
  if (differs) return changed_meanwhile("the configuration");
  effects.insert(effects.begin(), response.effects().begin(), response.effects().end());
  for (const auto& effect : effects)
    if (effect.kind() != core::effect::starts) append_item(warning, "; ", effect.text());
  Json result = ops::changes_json(shown, response.sequence(), effects);
  if (!warning.empty()) result["warning"] = warning;
  return result;
}

Result<Json> create_from_template(const ops::Context& context, client::Client& client, const TemplateUse& use,
                                  bool dry_run) {
  if (use.name.find('/') != std::string::npos)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use the template '{}': paths are not accepted", use.name), 0,
                "Copy the file to /etc/holdfast/templates, and specify its name");
  HOLDFAST_TRY(const auto source, ops::find_template(use.name));
  HOLDFAST_TRY(const auto wanted, ops::fill_in(source, use.group, use.parameters));
  HOLDFAST_TRY(const auto present, ops::read_database(client));
  HOLDFAST_TRY(const auto changes, ops::plan_additions(present, wanted));
  HOLDFAST_TRY(auto warnings,
               ops::refuse_unsafe_disks(context, {changes.commands().begin(), changes.commands().end()}));
  std::ranges::move(ops::time_unit_warnings(wanted), std::back_inserter(warnings));
  HOLDFAST_TRY(const auto response, ops::submit_changes(client, changes, dry_run));
  Json result = result_json(changes, response, warnings);
  if (!dry_run) return result;
  HOLDFAST_TRY(result["readiness"], planned_readiness(context, client, changes));
  return result;
}

}  // namespace holdfast::dbus
