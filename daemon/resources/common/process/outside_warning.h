// Says what a resource runs outside of its control group and cannot be found, and publishes that, whenever it
// is something new. Programs may have others start more at any time, so each check tells.
#pragma once

#include <string>

#include "resources/common/containers/outside.h"
#include "sdk/host.h"

namespace holdfast::program {

class OutsideWarning {
 public:
  // Nothing is published any more when a resource comes online again.
  void start_anew() { said_.clear(); }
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
