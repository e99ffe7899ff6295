// Derives from a status which failures the quorum would survive.
#pragma once

#include <string>
#include <vector>

#include "proto/api.pb.h"

namespace holdfast::core {

// Returns the witnesses of a status. A quorum of format 1 counts as one witness.
std::vector<api::WitnessStatus> witnesses_in(const api::Status& status);
std::vector<std::string> witness_devices_in(const api::Status& status);
// Returns the command for the set that is recommended for the nodes of a status.
std::string recommended_set_command(const api::Status& status);

struct Survival {
  std::string text;                       // completes "The cluster survives …"
  uint32_t spare_witnesses = 0;           // how many more witnesses may fail
  std::vector<std::string> needed_nodes;  // have a witness, and the other nodes cannot continue without them
  std::vector<std::string> shared;        // a sentence for each array or machine with several witnesses
};
// Witnesses with a common address fail together. The name of a kernel disk does not show its array.
Survival survival_of(const api::Status& status, const std::vector<api::WitnessStatus>& witnesses);

}  // namespace holdfast::core
