// The configuration to which the undo of an unconfirmed change leads.
#pragma once

#include "model/configuration/configuration.h"

namespace holdfast::core {

// Applies the stored undo commands to the configuration of `tree`. An administrator may have deleted objects
// since the change, or created new objects with their names. The undo does not change these, and drops
// references to objects that are gone.
Configuration configuration_after_undo(const Tree& tree, const api::Apply& undo);

}  // namespace holdfast::core
