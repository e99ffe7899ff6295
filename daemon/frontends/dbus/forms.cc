#include "frontends/dbus/forms.h"

#include <nlohmann/json.hpp>

#include "check/cluster/disk_list.h"
#include "check/cluster/shared_disks.h"
#include "frontends/dbus/catalog.h"
#include "frontends/dbus/editing.h"
#include "frontends/dbus/methods.h"
#include "frontends/dbus/objects.h"
#include "frontends/dbus/queries/agents.h"
#include "frontends/dbus/queries/readiness.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "ops/session/read.h"

namespace holdfast::dbus {
namespace {

int on_check_access(sd_bus_message* message, void* self, sd_bus_error* error) {
  Question question;
  question.request = access_probe();
  question.change = true;
  question.may_prompt = false;
  question.answer = [](sd_bus_message*, const api::Response&) { return 0; };
  return static_cast<Objects*>(self)->calls().begin(message, std::move(question), error);
}

int on_schema(sd_bus_message* message, void* /*self*/, sd_bus_error* /*error*/) {
  return sd_bus_reply_method_return(message, "s", json_text(property_schema()).c_str());
}

int on_templates(sd_bus_message* message, void* self, sd_bus_error* error) {
  return begin_operation(message, self, error, false, [](const auto&, auto&) -> Result<std::string> {
    return json_text(template_forms());
  });
}

// Only root has the node certificate that the other nodes ask for.
int begin_for_administrator(sd_bus_message* message, void* self, sd_bus_error* error, bool as_root,
                            Operation operation) {
  Question question = question_for(true, std::move(operation));
  question.needs_root = as_root;
  return static_cast<Objects*>(self)->calls().begin(message, std::move(question), error);
}

int on_shared_disks(sd_bus_message* message, void* self, sd_bus_error* error) {
  return begin_for_administrator(message, self, error, true, [](const auto& context, auto& client) {
    return ops::find_shared_disks(context, client).transform([](const auto& disks) {
      return json_text(ops::to_json(disks));
    });
  });
}

int on_disks(sd_bus_message* message, void* self, sd_bus_error* error) {
  return begin_for_administrator(message, self, error, true, [](const auto& context, auto& client) {
    return ops::list_disks(context, client, ops::DiskDetail::contents).transform([](const auto& disks) {
      return json_text(ops::to_json(disks));
    });
  });
}

int on_drill(sd_bus_message* message, void* self, sd_bus_error* error) {
  const char* group = nullptr;
  if (const int result = sd_bus_message_read(message, "s", &group); result < 0) return result;
  return begin_for_administrator(message, self, error, true,
                                 [name = std::string(group)](const auto& context, auto& client) {
                                   return drill_group(context, client, name).transform(json_text);
                                 });
}

int on_agents(sd_bus_message* message, void* self, sd_bus_error* error) {
  return begin_operation(message, self, error, false, [](const auto&, auto&) -> Result<std::string> {
    return json_text(installed_agents());
  });
}

int on_agent_form(sd_bus_message* message, void* self, sd_bus_error* error) {
  const char* agent = nullptr;
  const char* resource = nullptr;
  if (const int result = sd_bus_message_read(message, "ss", &agent, &resource); result < 0) return result;
  const auto describe = [agent = std::string(agent), resource = std::string(resource)](
                            const ops::Context&, client::Client& client) -> Result<std::string> {
    if (resource.empty()) return json_text(agent_form(agent, {}));
    HOLDFAST_TRY(const auto tree, ops::read_database(client, core::resource_path(resource)));
    return json_text(
        agent_form(agent, tree.get(core::parameters_path(resource), core::ocf_agent::Parameters)));
  };
  return begin_for_administrator(message, self, error, true, describe);
}

int on_settings(sd_bus_message* message, void* self, sd_bus_error* error) {
  const char* kind = nullptr;
  const char* name = nullptr;
  if (const int result = sd_bus_message_read(message, "ss", &kind, &name); result < 0) return result;
  return begin_operation(message, self, error, false,
                         [kind = std::string(kind), name = std::string(name)](const auto&, auto& client) {
                           return read_settings(client, kind, name).transform(json_text);
                         });
}

// Reads a dictionary of lists, whose items may contain commas.
int read_lists(sd_bus_message* message, api::Command* command) {
  int result = sd_bus_message_enter_container(message, 'a', "{sas}");
  while (result >= 0) {
    result = sd_bus_message_enter_container(message, 'e', "sas");
    if (result <= 0) break;
    const char* name = nullptr;
    result = sd_bus_message_read(message, "s", &name);
    if (result < 0) break;
    api::Property* property = command->add_properties();
    property->set_name(name);
    property->set_is_list(true);
    result = read_texts(message, [&](const char* item) { property->add_list(item); });
    if (result >= 0) result = sd_bus_message_exit_container(message);
  }
  return result < 0 ? result : sd_bus_message_exit_container(message);
}

template <bool IfUnchanged>
int on_configure(sd_bus_message* message, void* self, sd_bus_error* error) {
  const char* seen = "";
  const char* verb = nullptr;
  const char* object = nullptr;
  int dry_run = 0;
  api::Command command;
  int result = sd_bus_message_read(message, "ss", &verb, &object);
  if (result >= 0) result = read_properties(message, &command);
  if (result >= 0) result = read_lists(message, &command);
  if (result >= 0 && IfUnchanged) result = sd_bus_message_read(message, "s", &seen);
  if (result >= 0) result = sd_bus_message_read(message, "b", &dry_run);
  if (result < 0) return result;
  command.set_verb(client::command_named(verb));
  command.set_object(object);
  return begin_for_administrator(
      message, self, error, dry_run != 0,
      [command, settings = std::string(seen), dry_run](const auto& context, auto& client) {
        return configure(context, client, command, settings, dry_run != 0).transform(json_text);
      });
}

int on_rollback_if_unchanged(sd_bus_message* message, void* self, sd_bus_error* error) {
  uint64_t sequence = 0;
  std::vector<std::string> seen;
  int result = sd_bus_message_read(message, "t", &sequence);
  if (result >= 0) result = read_texts(message, [&](const char* item) { seen.emplace_back(item); });
  if (result < 0) return result;
  return begin_operation(message, self, error, true, [sequence, seen](const auto&, auto& client) {
    return roll_back(client, sequence, true, seen, false).transform(json_text);
  });
}

int on_create_from_template(sd_bus_message* message, void* self, sd_bus_error* error) {
  const char* name = nullptr;
  const char* group = nullptr;
  int dry_run = 0;
  TemplateUse use;
  int result = sd_bus_message_read(message, "ss", &name, &group);
  if (result >= 0) result = read_texts(message, [&](const char* item) { use.parameters.emplace_back(item); });
  if (result >= 0) result = sd_bus_message_read(message, "b", &dry_run);
  if (result < 0) return result;
  use.name = name;
  use.group = group;
  return begin_for_administrator(
      message, self, error, dry_run != 0, [use, dry_run](const auto& context, auto& client) {
        return create_from_template(context, client, use, dry_run != 0).transform(json_text);
      });
}

}  // namespace

std::vector<sd_bus_vtable> form_methods() {
  return {
      SD_BUS_METHOD("CheckAccess", "", "", on_check_access, SD_BUS_VTABLE_UNPRIVILEGED),
      HOLDFAST_QUESTION("Schema", "", , on_schema),
      HOLDFAST_QUESTION("Templates", "", , on_templates),
      HOLDFAST_QUESTION("SharedDisks", "", , on_shared_disks),
      HOLDFAST_QUESTION("Disks", "", , on_disks),
      HOLDFAST_QUESTION("Drill", "s", SD_BUS_PARAM(group), on_drill),
      HOLDFAST_QUESTION("Agents", "", , on_agents),
      HOLDFAST_QUESTION("AgentForm", "ss", SD_BUS_PARAM(agent) SD_BUS_PARAM(resource), on_agent_form),
      HOLDFAST_QUESTION("Settings", "ss", SD_BUS_PARAM(kind) SD_BUS_PARAM(name), on_settings),
      HOLDFAST_QUESTION("Configure", "ssasa{sas}b",
                        SD_BUS_PARAM(verb) SD_BUS_PARAM(object) SD_BUS_PARAM(properties) SD_BUS_PARAM(lists)
                            SD_BUS_PARAM(dry_run),
                        on_configure<false>),
      HOLDFAST_QUESTION("ConfigureIfUnchanged", "ssasa{sas}sb",
                        SD_BUS_PARAM(verb) SD_BUS_PARAM(object) SD_BUS_PARAM(properties) SD_BUS_PARAM(lists)
                            SD_BUS_PARAM(seen) SD_BUS_PARAM(dry_run),
                        on_configure<true>),
      HOLDFAST_QUESTION("RollbackIfUnchanged", "tas", SD_BUS_PARAM(sequence) SD_BUS_PARAM(changes),
                        on_rollback_if_unchanged),
      HOLDFAST_QUESTION("CreateFromTemplate", "ssasb",
                        SD_BUS_PARAM(name) SD_BUS_PARAM(group) SD_BUS_PARAM(parameters) SD_BUS_PARAM(dry_run),
                        on_create_from_template)};
}

}  // namespace holdfast::dbus
