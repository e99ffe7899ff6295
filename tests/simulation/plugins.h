// Resource types of the simulation. They keep to the interface of every plug-in (daemon/resources/sdk), and
// act on the simulated machine of the monitor that runs them; a disk is taken by the product's own code.
#pragma once

#include <string>

#include "monitor/runtime/plugin.h"

namespace holdfast::sim {

// Null: there is no such type.
const monitor::Plugin* simulated_plugin(const std::string& type);

// One of their instances, whose monitor is dead: it does nothing more.
class Simulated;
void discard(Simulated* instance);

}  // namespace holdfast::sim
