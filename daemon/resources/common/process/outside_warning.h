// Logs and publishes each new warning about untracked external workloads. Call it at every check, because a
// program can start more at any time.
#pragma once

#include <string>

#include "resources/common/containers/outside.h"
#include "sdk/host.h"

namespace holdfast::program {

class OutsideWarning {
 public:
  // Call at each start, which clears the published values.
  void start_over() { said_.clear(); }
  void tell(const sdk::Host& host, const units::Outside& outside) {
    const std::string warning = outside.warning();
    if (warning.empty() || warning == said_) return;
    said_ = warning;
    host.warn(warning);
    host.publish("Warning", warning);
  }

 private:
  std::string said_;
};

}  // namespace holdfast::program
