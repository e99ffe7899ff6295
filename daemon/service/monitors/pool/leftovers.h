// Leftovers: what monitors that are gone have left active on this machine. Each such monitor has a folder of
// its own for it, set aside from its state folder, so that the next monitor can run while the old one's
// remains are swept again and again, less and less often, until nothing is left.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/time/backoff.h"
#include "service/monitors/pool/monitor_host.h"

namespace holdfast {

class Leftovers {
 public:
  // `changed`: another sweep has ended something, or found another reason.
  Leftovers(MonitorHost& host, FailedStopsByDirectory left, std::function<void()> changed);

  void add(const std::string& folder, std::vector<core::Left> left);
  std::vector<core::Left> all() const;

 private:
  void sweep_later();
  void sweep();
  void swept(const std::vector<std::string>& folders, const FailedStopsByDirectory& left);

  MonitorHost& host_;
  FailedStopsByDirectory left_;
  const std::function<void()> changed_;
  Backoff pause_ = core::pause_between_sweeps;
  Duration patience_;
  Pending next_, sweep_;
};

}  // namespace holdfast
