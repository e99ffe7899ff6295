// Logs and publishes each new warning or note about external workloads. Call it at every check, because a
// program can start more at any time.
#pragma once

#include <string>

#include "base/published_names.h"
#include "resources/common/containers/outside.h"
#include "sdk/host.h"

namespace holdfast::program {

class OutsideWarning {
 public:
  // Call at each start, which clears the published values.
  void start_over() {
    said_.clear();
    other_.clear();
    note_.clear();
  }
  void tell(const sdk::Host& host, const units::Outside& outside) {
    if (std::string note = outside.recommendation(); !note.empty() && note != note_) {
      note_ = std::move(note);
      host.publish((std::string(published_name::note_prefix) + "Tracking").c_str(), note_);
    }
    const std::string warning = outside.warning();
    if (warning.empty() || warning == said_) return;
    said_ = warning;
    host.warn(warning);
    publish(host);
  }
  // Shows another warning beside that of the external workloads. An empty text withdraws it.
  void set_other(const sdk::Host& host, const std::string& warning) {
    if (warning == other_) return;
    other_ = warning;
    if (!warning.empty()) host.warn(warning);
    publish(host);
  }

 private:
  void publish(const sdk::Host& host) const {
    host.publish_if_set("Warning", other_ + (other_.empty() || said_.empty() ? "" : ". ") + said_);
  }

  std::string said_, other_, note_;
};

}  // namespace holdfast::program
