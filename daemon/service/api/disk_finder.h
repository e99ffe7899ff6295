// DiskFinder: requests of this machine's clients on their way to the core, which cannot look at /dev: the
// disks that they name are found first (iscsi/block/named_disks.h). On a thread of its own, since a link may
// lead to something that hangs.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "core/cluster/event.h"

namespace asio {
class io_context;
}

namespace holdfast {

class DiskFinder {
 public:
  // `initiator_name`: by which this node asks a LUN who it is. `deliver` is called on `io`, at once when a
  // request names no disk, and not after the end of this object.
  DiskFinder(asio::io_context& io, std::string initiator_name,
             std::function<void(core::ApiRequested)> deliver);
  void pass(core::ApiRequested request);

 private:
  const std::string initiator_name_;
  std::function<void(core::ApiRequested)> deliver_;
  Background worker_;
};

}  // namespace holdfast
