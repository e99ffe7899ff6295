// How busy this node is, for placement.
#pragma once

#include "model/state/load.h"

namespace holdfast {

class LoadSampler {
 public:
  // Processor time since the last sample. What the kernel does not tell is 0.
  core::Load sample();

 private:
  uint64_t last_busy_ = 0, last_total_ = 0;
};

}  // namespace holdfast
