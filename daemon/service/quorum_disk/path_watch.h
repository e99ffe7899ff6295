// PathWatch: looks now and then at the paths to the quorum LUN that are not in use, so that people learn that
// one is broken before the other one is needed. On a thread of its own: a path may take its time.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "iscsi/scsi/paths_lun.h"

namespace holdfast {

class PathWatch {
 public:
  // `changed`: called on the thread of the watch with all paths whenever anything about them is new, and not
  // after the end of this object.
  PathWatch(std::shared_ptr<scsi::PathBoard> board,
            std::function<void(const std::vector<scsi::PathState>&)> changed);
  // Waits for no path.
  ~PathWatch();
  PathWatch(const PathWatch&) = delete;
  PathWatch& operator=(const PathWatch&) = delete;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace holdfast
