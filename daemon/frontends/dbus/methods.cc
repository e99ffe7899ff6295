#include "frontends/dbus/methods.h"

#include <cstdlib>
#include <cstring>
#include <nlohmann/json.hpp>
#include <sstream>

#include "base/time/clock.h"
#include "check/cluster/check_node.h"
#include "frontends/dbus/editing.h"
#include "frontends/dbus/objects.h"
#include "holdfast/api_json.h"
#include "holdfast/client.h"
#include "model/properties/secrets.h"
#include "ops/configuration/changes.h"
#include "ops/history/change_log.h"
#include "ops/history/events.h"
#include "ops/history/failovers.h"
#include "ops/history/plain_events.h"
#include "ops/session/service.h"

namespace holdfast::dbus {
namespace {

int answer_text(sd_bus_message* reply, const std::string& text) {
  return sd_bus_message_append(reply, "s", text.c_str());
}

template <typename Message>
int answer_json(sd_bus_message* reply, const Message& message) {
  return answer_text(reply,
                     client::to_json(message).dump(-1, ' ', false, client::Json::error_handler_t::replace));
}

int on_status(sd_bus_message* m, void* self, sd_bus_error* error) {
  Question q;
  q.request.mutable_status();
  q.answer = [](sd_bus_message* reply, const api::Response& r) { return answer_json(reply, r.status()); };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

int on_overview(sd_bus_message* m, void* self, sd_bus_error* error) {
  Question q;
  q.request.mutable_status()->set_overview(true);
  q.answer = [](sd_bus_message* reply, const api::Response& r) { return answer_json(reply, r.status()); };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

int on_why(sd_bus_message* m, void* self, sd_bus_error* error) {
  const char *group = nullptr, *resource = nullptr;
  if (int r = sd_bus_message_read(m, "ss", &group, &resource); r < 0) return r;
  Question q;
  q.request.mutable_why()->set_group(group);
  q.request.mutable_why()->set_resource(resource);
  q.answer = [](sd_bus_message* reply, const api::Response& r) {
    return answer_json(reply, r.explanation());
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

// Verb, object, target, properties, force.
int read_command(sd_bus_message* m, api::Command* command, sd_bus_error* error) {
  const char *verb = nullptr, *object = nullptr, *target = nullptr;
  int force = 0;
  int r = sd_bus_message_read(m, "sss", &verb, &object, &target);
  if (r >= 0) r = read_properties(m, command);
  if (r >= 0) r = sd_bus_message_read(m, "b", &force);
  if (r < 0) return r;
  command->set_verb(client::command_named(verb));
  if (command->verb() == api::Command::NONE)
    return set_error(error,
                     {ErrorCode::invalid_argument, 0,
                      fmt::format("Cannot run '{}': there is no such command", std::string(verb)),
                      "Join the noun and verb of a holdfast command, such as group-move or resource-online"});
  command->set_object(object);
  command->set_target(target);
  command->set_force(force != 0);
  return 0;
}

int on_command(sd_bus_message* m, void* self, sd_bus_error* error) {
  uint32_t wait_ms = 0;
  Question q;
  q.change = true;
  auto* command = q.request.mutable_command();
  int r = read_command(m, command, error);
  if (r >= 0) r = sd_bus_message_read(m, "u", &wait_ms);
  if (r < 0) return r;
  command->set_wait_ms(std::min<uint32_t>(wait_ms, 3'600'000));  // the service waits no longer
  q.answer = [](sd_bus_message* reply, const api::Response& response) {
    return sd_bus_message_append(reply, "sst", response.message().c_str(), response.text().c_str(),
                                 response.sequence());
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

int on_what_if(sd_bus_message* m, void* self, sd_bus_error* error) {
  Question q;
  auto* supposed = q.request.mutable_what_if();
  int r = read_texts(m, [&](const char* node) { supposed->add_fail(node); });
  if (r >= 0) r = read_texts(m, [&](const char* node) { supposed->add_start(node); });
  if (r >= 0) r = sd_bus_message_enter_container(m, 'a', "(sssasb)");
  while (r >= 0 && (r = sd_bus_message_enter_container(m, 'r', "sssasb")) > 0) {
    r = read_command(m, supposed->add_commands(), error);
    if (r >= 0) r = sd_bus_message_exit_container(m);
  }
  if (r >= 0) r = sd_bus_message_exit_container(m);
  if (r < 0) return r;
  q.answer = [](sd_bus_message* reply, const api::Response& response) {
    return answer_json(reply, response.forecast());
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

template <bool Plain>
int on_events(sd_bus_message* m, void* self, sd_bus_error* error) {
  std::vector<std::string> kinds;
  if (int r = read_texts(m, [&](const char* kind) { kinds.emplace_back(kind); }); r < 0) return r;
  const auto read = [kinds](const ops::Context&, client::Client& client) -> Result<std::string> {
    HOLDFAST_TRY(const auto selection, ops::select_events(kinds, true));
    HOLDFAST_TRY(const auto status, Plain ? client.overview(ops::service_timeout) : api::Status());
    ops::PlainEvents plain([&](uint32_t id) {
      return status.nodes().empty() ? std::to_string(id) : client::node_name(status, id);
    });
    std::string lines;
    // On a busy cluster the stream never falls silent.
    const Instant deadline = uptime_now() + Duration::seconds(10);
    RETURN_IF_ERROR(ops::read_events(client, selection, false, [&](const api::Event& event) {
      if (const auto shown = Plain ? plain.rewrite(event) : event) lines += ops::json_line(*shown);
      return uptime_now() < deadline;
    }));
    return lines;
  };
  return begin_operation(m, self, error, false, read);
}
int on_check(sd_bus_message* m, void* self, sd_bus_error* error) {
  return begin_operation(m, self, error, true, [](const auto& context, auto& client) {
    return ops::check_cluster(context, client).transform([](const auto& found) {
      return json_text(to_json(found.report));
    });
  });
}
int on_failovers(sd_bus_message* m, void* self, sd_bus_error* error) {
  return begin_operation(m, self, error, false, [](const auto& context, auto& client) {
    return ops::select_failovers(context, client, {}).transform(ops::summary_json).transform(json_text);
  });
}
int on_postmortem(sd_bus_message* m, void* self, sd_bus_error* error) {
  const char* id = nullptr;
  if (int r = sd_bus_message_read(m, "s", &id); r < 0) return r;
  return begin_operation(m, self, error, false, [id = std::string(id)](const auto& context, auto& client) {
    return ops::select_failovers(context, client, {id}).transform([](const auto& found) {
      return json_text(to_json(found.back()));
    });
  });
}

template <bool Redacted>
int on_log(sd_bus_message* m, void* self, sd_bus_error* error) {
  const char* key = nullptr;
  uint64_t before = 0;
  uint32_t limit = 0;
  if (int r = sd_bus_message_read(m, "stu", &key, &before, &limit); r < 0) return r;
  if (limit < 1 || limit > ops::log_limit_max)
    return sd_bus_error_setf(error, SD_BUS_ERROR_INVALID_ARGS,
                             "Cannot read the log: the limit is %u, but must be 1 to %u", limit,
                             ops::log_limit_max);
  const ops::LogOptions options{.key = key, .before = before, .limit = limit};
  return begin_operation(m, self, error, true, [options](const auto&, auto& client) {
    return ops::read_change_log(client, options).transform([](ops::ChangeLog log) {
      if (Redacted)
        for (auto& update : *log.history.mutable_updates())
          for (auto& change : *update.mutable_changes()) core::hide_secrets(&change);
      return json_text(to_json(log));
    });
  });
}

template <bool Redacted>
int on_rollback(sd_bus_message* m, void* self, sd_bus_error* error) {
  uint64_t sequence = 0;
  int dry_run = 0;
  if (int r = sd_bus_message_read(m, "tb", &sequence, &dry_run); r < 0) return r;
  return begin_operation(m, self, error, true, [=](const auto&, auto& client) -> Result<std::string> {
    return roll_back(client, sequence, Redacted, std::nullopt, dry_run != 0).transform(json_text);
  });
}

// Online of /org/holdfast/Cluster1/group/web is the command group-online of web; its one argument says by its
// type what it is.
int on_object_method(sd_bus_message* m, void* self, sd_bus_error* error) {
  const std::string path = sd_bus_message_get_path(m);
  const size_t kind = strlen(root_path) + 1, slash = path.find('/', kind);
  char* name = nullptr;
  if (int r = sd_bus_path_decode(path.c_str(), path.substr(0, slash).c_str(), &name); r < 0) return r;
  Question q;
  q.change = true;
  auto* command = q.request.mutable_command();
  command->set_verb(
      client::command_named(path.substr(kind, slash - kind) + "-" + sd_bus_message_get_member(m)));
  command->set_object(name);
  free(name);
  int r = 0;
  if (sd_bus_message_has_signature(m, "s") > 0) {
    const char* target = nullptr;
    if ((r = sd_bus_message_read(m, "s", &target)) >= 0) command->set_target(target);
  } else if (sd_bus_message_has_signature(m, "b") > 0) {
    int drain = 0;
    r = sd_bus_message_read(m, "b", &drain);
    auto* property = command->add_properties();
    property->set_name("Drain");
    property->set_value(drain != 0 ? "1" : "0");
  } else if (sd_bus_message_has_signature(m, "as") > 0) {
    r = read_properties(m, command);
  }
  if (r < 0) return r;
  q.answer = [](sd_bus_message* reply, const api::Response& response) {
    return answer_text(reply, response.message());
  };
  return static_cast<Objects*>(self)->calls().begin(m, std::move(q), error);
}

}  // namespace

int read_properties(sd_bus_message* m, api::Command* command) {
  char** given = nullptr;
  const int r = sd_bus_message_read_strv(m, &given);
  for (char** item = given; item != nullptr && *item != nullptr; ++item) {
    const std::string text = *item;
    const size_t equals = text.find('=');
    auto* property = command->add_properties();
    property->set_name(text.substr(0, equals));
    if (equals == std::string::npos)
      property->set_unset(true);
    else
      property->set_value(text.substr(equals + 1));
    free(*item);
  }
  free(given);
  return r;
}

Question question_for(bool change, Operation operation) {
  Question q;
  q.operation = std::move(operation);
  q.change = change;
  q.answer = [](sd_bus_message* reply, const api::Response& response) {
    return answer_text(reply, response.text());
  };
  return q;
}

int begin_operation(sd_bus_message* m, void* self, sd_bus_error* error, bool change, Operation operation) {
  return static_cast<Objects*>(self)->calls().begin(m, question_for(change, std::move(operation)), error);
}

std::string json_text(const client::Json& json) {
  std::ostringstream text;
  client::print_json(text, json);
  return text.str();
}

// Unprivileged: without that sd-bus lets only administrators of the machine call. Who may is decided in
// Calls.
#define HOLDFAST_METHOD(name, in, in_names)                                                 \
  SD_BUS_METHOD_WITH_NAMES(name, in, in_names, "s", SD_BUS_PARAM(remark), on_object_method, \
                           SD_BUS_VTABLE_UNPRIVILEGED)

std::vector<sd_bus_vtable> cluster_methods() {
  return {
      HOLDFAST_QUESTION("Status", "", , on_status),
      HOLDFAST_QUESTION("Overview", "", , on_overview),
      HOLDFAST_QUESTION("Why", "ss", SD_BUS_PARAM(group) SD_BUS_PARAM(resource), on_why),
      HOLDFAST_QUESTION("WhatIf", "asasa(sssasb)",
                        SD_BUS_PARAM(fail) SD_BUS_PARAM(start) SD_BUS_PARAM(commands), on_what_if),
      HOLDFAST_QUESTION("Events", "as", SD_BUS_PARAM(kinds), on_events<false>),
      HOLDFAST_QUESTION("PlainEvents", "as", SD_BUS_PARAM(kinds), on_events<true>),
      HOLDFAST_QUESTION("Check", "", , on_check),
      HOLDFAST_QUESTION("Failovers", "", , on_failovers),
      HOLDFAST_QUESTION("Postmortem", "s", SD_BUS_PARAM(id), on_postmortem),
      HOLDFAST_QUESTION("Log", "stu", SD_BUS_PARAM(key) SD_BUS_PARAM(before) SD_BUS_PARAM(limit),
                        on_log<false>),
      HOLDFAST_QUESTION("RedactedLog", "stu", SD_BUS_PARAM(key) SD_BUS_PARAM(before) SD_BUS_PARAM(limit),
                        on_log<true>),
      HOLDFAST_QUESTION("Rollback", "tb", SD_BUS_PARAM(sequence) SD_BUS_PARAM(dry_run), on_rollback<false>),
      HOLDFAST_QUESTION("RedactedRollback", "tb", SD_BUS_PARAM(sequence) SD_BUS_PARAM(dry_run),
                        on_rollback<true>),
      SD_BUS_METHOD_WITH_NAMES("Command", "sssasbu",
                               SD_BUS_PARAM(verb) SD_BUS_PARAM(object) SD_BUS_PARAM(target)
                                   SD_BUS_PARAM(properties) SD_BUS_PARAM(force) SD_BUS_PARAM(wait_ms),
                               "sst", SD_BUS_PARAM(remark) SD_BUS_PARAM(text) SD_BUS_PARAM(sequence),
                               on_command, SD_BUS_VTABLE_UNPRIVILEGED),
      SD_BUS_SIGNAL_WITH_NAMES("Event", "ssssstt",
                               SD_BUS_PARAM(kind) SD_BUS_PARAM(object) SD_BUS_PARAM(old_value)
                                   SD_BUS_PARAM(new_value) SD_BUS_PARAM(cause) SD_BUS_PARAM(wall_time_ms)
                                       SD_BUS_PARAM(dropped),
                               0)};
}

std::vector<sd_bus_vtable> node_methods() {
  return {HOLDFAST_METHOD("Pause", "b", SD_BUS_PARAM(drain)), HOLDFAST_METHOD("Resume", "", ),
          HOLDFAST_METHOD("Stop", "", )};
}

std::vector<sd_bus_vtable> group_methods() {
  return {HOLDFAST_METHOD("Online", "s", SD_BUS_PARAM(node)), HOLDFAST_METHOD("Offline", "", ),
          HOLDFAST_METHOD("Move", "s", SD_BUS_PARAM(node)),
          HOLDFAST_METHOD("Set", "as", SD_BUS_PARAM(properties))};
}

std::vector<sd_bus_vtable> resource_methods() {
  return {HOLDFAST_METHOD("Online", "", ), HOLDFAST_METHOD("Offline", "", ),
          HOLDFAST_METHOD("Move", "s", SD_BUS_PARAM(group)),
          HOLDFAST_METHOD("Set", "as", SD_BUS_PARAM(properties))};
}

}  // namespace holdfast::dbus
