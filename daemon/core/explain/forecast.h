// Previews a failure or command (`holdfast whatif`). The scheduler's decide() runs on a copy of the database,
// in a cluster where every order succeeds at once.
#pragma once

#include "base/error.h"
#include "core/explain/explain.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Simulates several minutes, so that delayed moves such as failbacks are included. Returns the same errors as
// the real commands.
Result<api::Forecast> forecast(const ClusterContext& around, const api::WhatIf& supposed,
                               const std::string& who);

}  // namespace holdfast::core
