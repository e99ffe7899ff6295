// The `witness` verbs, and the steps of `cluster create` and `cluster destroy` that concern a file witness.
#pragma once

#include <string>

#include "frontends/cli/common/cli.h"

namespace holdfast::cli {

struct WitnessOptions {
  std::string dir;  // empty: the directory of the unit
  std::string address, token, cluster_id;
};

int witness_token(Context& context, const WitnessOptions& options);
int witness_join(Context& context, const WitnessOptions& options);
int witness_list(Context& context, const WitnessOptions& options);
int witness_remove(Context& context, const WitnessOptions& options);

// Returns the device for the option --quorum of a new cluster. The option may be the token of a witness.
Result<std::string> first_quorum_device(const std::string& given, const std::string& node_name);
// Starts or joins the file witness of a new cluster. `given` is the option --quorum.
Status prepare_first_witness(const Context& context, const NodeConfig& config, const std::string& given);
// Returns the directory in which the witness on this node keeps the cluster. It may not exist.
std::string own_witness_data(const NodeConfig& config);
// Deletes that directory, and stops the unit unless it has another use.
Status remove_own_witness(const Context& context, const NodeConfig& config);

}  // namespace holdfast::cli
