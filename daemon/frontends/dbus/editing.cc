#include "frontends/dbus/editing.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "frontends/dbus/as_user.h"
#include "model/configuration/past.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "ops/configuration/changes.h"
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
  StoredObject object;
  for (const std::string& path : {root, root + "/Parameters"})
    for (const auto& [property, value] : tree.key(path).values) {
      if (!core::is_configuration(path, property)) continue;
      object.exact[property] = value;
      object.shown[property] = core::for_everybody(tree, path, property, value);
      if (core::is_withheld(object.shown[property])) object.secrets_version = tree.key(path).changed_at;
    }
  return object;
}

Status restore_hidden_items(client::Client& client, Command* command) {
  for (auto& property : *command->mutable_properties()) {
    const auto given = core::list_value({property.list().begin(), property.list().end()});
    if (!core::is_withheld(given)) continue;
    const bool of_cluster = command->verb() == Command::CLUSTER_SET;
    HOLDFAST_TRY(auto object, read_object(client, of_cluster ? "cluster" : "resource", command->object()));
    // holdfastd refuses the mark if the property has no value.
    if (const auto stored = object.exact.find(property.name()); stored != object.exact.end())
      *property.mutable_list() = core::with_hidden_of(stored->second, given).list().items();
  }
  return {};
}

Json result_json(api::Apply changes, const api::Response& response,
                 const std::vector<std::string>& warnings) {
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
  Json values = Json::object();
  for (const auto& [property, value] : object.shown)
    client::append_member(values, property,
                          value.has_list() ? client::value_json(value) : Json(core::display(value)));
  return Json{{"values", values}, {"secrets_version", object.secrets_version}};
}

Result<Json> configure(client::Client& client, Command command, bool dry_run) {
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
  RETURN_IF_ERROR(restore_hidden_items(client, &command));
  api::Apply changes;
  *changes.add_commands() = command;
  if (!dry_run) {
    HOLDFAST_TRY(const auto response, client.command(command, ops::service_timeout));
    return result_json(changes, response, unit_warnings(command));
  }
  // The what-if validates as strictly as the command itself. Only the batch returns the remarks.
  api::WhatIf supposed;
  *supposed.add_commands() = command;
  HOLDFAST_TRY(const auto forecast, client.what_if(supposed, ops::service_timeout));
  HOLDFAST_TRY(const auto response, ops::submit_changes(client, changes, true));
  auto warnings = unit_warnings(command);
  warnings.insert(warnings.end(), forecast.warnings().begin(), forecast.warnings().end());
  Json result = result_json(changes, response, warnings);
  result["moves"] = client::to_json(forecast)["moves"];
  return result;
}

Result<Json> create_from_template(client::Client& client, const TemplateUse& use, bool dry_run) {
  if (use.name.find('/') != std::string::npos)
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use the template '{}': paths are not accepted", use.name), 0,
                "Copy the file to /etc/holdfast/templates, and specify its name");
  HOLDFAST_TRY(const auto source, ops::find_template(use.name));
  HOLDFAST_TRY(const auto wanted, ops::fill_in(source, use.group, use.parameters));
  // These commands only create objects, so they cannot undo a concurrent change.
  api::Apply changes;
  for (auto& command : core::difference({}, wanted)) {
    // Without `force`, a resource gets the checks of `resource create`. A custom type needs it.
    if (command.verb() == Command::RESOURCE_CREATE)
      command.set_force(!core::is_builtin_type(
          wanted.resources.at(command.object()).find(core::resource::Type.name)->second.text()));
    *changes.add_commands() = std::move(command);
  }
  HOLDFAST_TRY(const auto response, ops::submit_changes(client, changes, dry_run));
  return result_json(changes, response, ops::time_unit_warnings(wanted));
}

}  // namespace holdfast::dbus
