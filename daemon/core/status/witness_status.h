#pragma once

#include "proto/api.pb.h"

namespace holdfast::core {

// Adds what the quorum survives, and the warnings about witnesses. The status must have its runtime facts.
void describe_witnesses(api::Status* status);

}  // namespace holdfast::core
