// What the programs of a resource run outside of its control group
// (daemon/resources/common/containers/outside.h), on record for the sweep.
#pragma once

#include <memory>

#include "resources/common/containers/outside.h"
#include "resources/common/process/outside_warning.h"
#include "resources/common/process/process_tree.h"
#include "sdk/host.h"

namespace holdfast::program {

std::shared_ptr<units::Outside> look_outside(const sdk::Host& host, const ProcessTree& tree);

// Waits until what was asked for until now runs and is on record.
void settle_outside(const sdk::Host& host, units::Outside& outside, OutsideWarning& warning);

}  // namespace holdfast::program
