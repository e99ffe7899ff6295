// Runs the connectivity checks of this node on its own threads. The core evaluates the results.
#pragma once
#include <functional>
#include <string>
#include "base/threads/polling_worker.h"
#include "core/cluster/event.h"
#include "service/host/probe_plan.h"

namespace holdfast {

// Call the methods from one thread. They do not block.
class ConnectivityProber {
 public:
  // `report` is called from other threads, possibly after this object is destroyed.
  ConnectivityProber(const std::string& node_name, const std::function<void(core::Event)>& report);
  ~ConnectivityProber();

  void set_plan(ProbePlan plan);
  // While set, each round of probes follows the last without a pause.
  void set_quick(bool is_quick);

 private:
  class Worker;
  PollingWorker<Worker> worker_;
  bool is_quick_ = false;
};

}  // namespace holdfast
