// The methods from which a user interface builds its forms, and with which it submits them. No answer
// contains a secret, not even for an administrator. Only AgentForm returns the harmless Parameters of an
// agent.
#pragma once

#include <systemd/sd-bus.h>

#include <vector>

namespace holdfast::dbus {

// Part of the interface org.holdfast.Cluster1. The user data is an Objects.
std::vector<sd_bus_vtable> form_methods();

}  // namespace holdfast::dbus
