// Lays a partial configuration over a whole one, for `apply --merge`.
#pragma once

#include "base/error.h"
#include "model/configuration/configuration.h"

namespace holdfast::core {

// Returns `present` with the objects and properties of `additions`. A list replaces the whole present list.
// Fails if a resource would change its type, because that deletes the resource.
Result<Configuration> merged(Configuration present, const Configuration& additions);

}  // namespace holdfast::core
