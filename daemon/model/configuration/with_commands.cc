#include "model/configuration/configuration.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

using Command = api::Command;
using Objects = std::map<std::string, Settings>;

void set_properties(const Command& command, Scope scope, Settings* settings) {
  const auto stored_type = settings->find(resource::Type.name);
  std::string type = stored_type == settings->end() ? "" : stored_type->second.text();
  for (const auto& property : command.properties())
    if (property.name() == resource::Type) type = property.value();
  for (const auto& property : command.properties()) {
    settings->erase(property.name());
    if (property.unset() || (property.is_list() && property.list().empty())) continue;
    const PropertyInput input{
        property.value(), {property.list().begin(), property.list().end()}, property.is_list()};
    // An invalid value stays as it is, and the plan reports it.
    Value value = read_setting(scope, type, property.name(), input)
                      .value_or(input.is_list ? list_value(input.list) : text_value(input.text));
    if (value.kind_case() != Value::KIND_NOT_SET) settings->emplace(property.name(), std::move(value));
  }
}

void change_object(const Command& command, Scope scope, Objects* objects) {
  const Command::Verb verb = command.verb();
  if (verb == Command::GROUP_CREATE || verb == Command::RESOURCE_CREATE) (*objects)[command.object()].clear();
  const auto object = objects->find(command.object());
  if (object == objects->end()) return;
  if (verb == Command::GROUP_DELETE || verb == Command::RESOURCE_DELETE)
    objects->erase(object);
  else if (verb == Command::RESOURCE_MOVE)
    object->second[std::string(resource::Group.name)] = text_value(command.target());
  else
    set_properties(command, scope, &object->second);
}

}  // namespace

Configuration with_commands(Configuration configuration,
                            const google::protobuf::RepeatedPtrField<Command>& commands) {
  for (const auto& command : commands) {
    const Command::Verb verb = command.verb();
    if (verb == Command::CLUSTER_SET)
      set_properties(command, Scope::cluster, &configuration.cluster);
    else if (verb == Command::RESOURCE_TYPE_SET)
      set_properties(command, Scope::resource_type, &configuration.types[command.object()]);
    else if (verb == Command::GROUP_CREATE || verb == Command::GROUP_SET || verb == Command::GROUP_DELETE)
      change_object(command, Scope::group, &configuration.groups);
    else
      change_object(command, Scope::resource, &configuration.resources);
  }
  std::erase_if(configuration.types, [](const auto& type) { return type.second.empty(); });
  return configuration;
}

}  // namespace holdfast::core
