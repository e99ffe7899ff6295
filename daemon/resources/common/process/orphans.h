// Daemons: processes of a resource whose parents have ended, so that they have become children of this
// process (the monitor is their subreaper). Somebody has to wait for them at once: an agent that asks kill(2)
// whether its daemon still runs would take a zombie for one that does.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <mutex>

#include "base/time/time.h"
#include "resources/common/containers/outside.h"
#include "resources/common/process/process_tree.h"

namespace holdfast::program {

// Safe from any thread.
class Orphans {
 public:
  // `outside` identifies the daemons that have neither the control group nor the mark.
  explicit Orphans(std::weak_ptr<const units::Outside> outside);
  ~Orphans();
  Orphans(const Orphans&) = delete;
  Orphans& operator=(const Orphans&) = delete;

  // Waits for those that have ended and looks for new ones of this tree, but not for `direct`, a child that
  // its parent waits for itself. Returns how many are left.
  size_t tend(const ProcessTree& tree, pid_t direct);
  // True once after one or more have ended.
  bool take_ended();
  // Blocks until somebody may have to be waited for. False: stop() was called.
  bool await() const;
  void stop();

 private:
  const std::weak_ptr<const units::Outside> outside_;
  mutable std::mutex mutex_;
  std::map<pid_t, int> known_;  // with their pidfds
  bool ended_ = false;
  int changed_, stopped_;
};

}  // namespace holdfast::program
