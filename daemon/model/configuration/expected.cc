#include "model/configuration/expected.h"

#include "model/properties/fields.h"
#include "model/properties/property.h"

namespace holdfast::core {

void expect_value(const Tree& read, const std::string& key, std::string_view name, api::Command* command) {
  tree::Precondition* expected = command->add_expected();
  expected->set_kind(tree::Precondition::VALUE_EQUALS);
  expected->set_key(key);
  expected->set_name(std::string(name));
  if (const Value* value = read.find_value(key, name)) *expected->mutable_value() = *value;
}

void expect_replaced_values(const Tree& read, api::Command* command) {
  using Command = api::Command;
  const Command::Verb verb = command->verb();
  std::string key;
  if (verb == Command::CLUSTER_SET) key = "cluster";
  if (verb == Command::GROUP_SET) key = group_path(command->object());
  if (verb == Command::RESOURCE_TYPE_SET) key = type_path(command->object());
  const bool of_resource =
      verb == Command::RESOURCE_SET || verb == Command::RESOURCE_MOVE || verb == Command::RESOURCE_DELETE;
  if (of_resource) {
    key = resource_path(command->object());
    expect_value(read, key, resource::Type, command);
    if (verb != Command::RESOURCE_SET) expect_value(read, key, resource::Group, command);
  }
  if (key.empty()) return;
  for (const auto& property : command->properties()) {
    const Property* known = of_resource ? find_property(Scope::resource, {}, property.name()) : nullptr;
    const bool is_parameter = of_resource && (known == nullptr || known->scope == Scope::parameter);
    expect_value(read, is_parameter ? parameters_path(command->object()) : key, property.name(), command);
  }
}

Status check_expected(const Tree& tree, const api::Command& command) {
  for (const auto& expected : command.expected()) {
    Transaction alone;
    *alone.add_preconditions() = expected;
    if (tree.check(alone)) continue;
    const std::string what =
        expected.name() == cluster::Structure
            ? "the configuration"
            : fmt::format("{}'{}'", expected.name().empty() ? "" : expected.name() + " of ", expected.key());
    return fail(ErrorCode::conflict,
                fmt::format("Cannot make the change: another command has changed {} meanwhile", what), 0,
                "Check the other change with 'holdfast log', then repeat the command");
  }
  return {};
}

}  // namespace holdfast::core
