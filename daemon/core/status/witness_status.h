#pragma once

#include "model/lun/latency.h"
#include "model/properties/timing_settings.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Adds the latency, and the lease margin that it needs.
void describe_latency(const WitnessLatency& latency, const Timing& timing, api::WitnessStatus* witness);

// Adds what the quorum survives, and the warnings about witnesses. The status must have its runtime facts.
void describe_witnesses(api::Status* status);

}  // namespace holdfast::core
