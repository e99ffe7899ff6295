// What can be called: each method becomes one request to the cluster service. The user data of all is an
// Objects.
#pragma once

#include <systemd/sd-bus.h>

#include <string>
#include <vector>

#include "frontends/dbus/calls.h"
#include "holdfast/api_json.h"

#define HOLDFAST_QUESTION(name, in, in_names, handler) \
  SD_BUS_METHOD_WITH_NAMES(name, in, in_names, "s", SD_BUS_PARAM(json), handler, SD_BUS_VTABLE_UNPRIVILEGED)

namespace holdfast::dbus {

inline constexpr const char* database_interface = "org.holdfast.Cluster1.Database";

// With the signal Event.
std::vector<sd_bus_vtable> cluster_methods();
std::vector<sd_bus_vtable> node_methods();
std::vector<sd_bus_vtable> group_methods();
std::vector<sd_bus_vtable> resource_methods();
// A whole table: it has no properties.
const sd_bus_vtable* database_methods();

// The readers return a negative errno on failure.
// Reads an array of "Name=Value", in which "Name" alone restores the default.
int read_properties(sd_bus_message* m, api::Command* command);
template <typename Add>
int read_texts(sd_bus_message* m, Add add) {
  int r = sd_bus_message_enter_container(m, 'a', "s");
  const char* item = nullptr;
  while (r >= 0 && (r = sd_bus_message_read(m, "s", &item)) > 0) add(item);
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

// The reply is the text that `operation` returns. With `change`, polkit can authorize the caller.
Question question_for(bool change, Operation operation);
int begin_operation(sd_bus_message* m, void* self, sd_bus_error* error, bool change, Operation operation);
std::string json_text(const client::Json& json);

}  // namespace holdfast::dbus
