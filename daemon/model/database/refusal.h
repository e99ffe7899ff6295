// Builds the reply to a refused API request.
#pragma once

#include "base/error.h"
#include "proto/api.pb.h"

namespace holdfast::core {

api::Response refusal(uint64_t request, const Error& error);

}  // namespace holdfast::core
