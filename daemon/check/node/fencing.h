// This node's part of a fencing test, in which two nodes take a disk from each other.
#pragma once
#include "config/node_config.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast {

// Blocks for up to two minutes. Run only one test at a time.
Result<api::Exercise> run_fencing_test(const core::Tree& tree, const NodeConfig& config,
                                       const api::ExerciseRequest& wanted);

}  // namespace holdfast
