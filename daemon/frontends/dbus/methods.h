// What can be called: each method becomes one request to the cluster service. The user data of all is an
// Objects.
#pragma once

#include <systemd/sd-bus.h>

#include <vector>

namespace holdfast::dbus {

inline constexpr const char* database_interface = "org.holdfast.Cluster1.Database";

// With the signal Event.
std::vector<sd_bus_vtable> cluster_methods();
std::vector<sd_bus_vtable> node_methods();
std::vector<sd_bus_vtable> group_methods();
std::vector<sd_bus_vtable> resource_methods();
// A whole table: it has no properties.
const sd_bus_vtable* database_methods();

}  // namespace holdfast::dbus
