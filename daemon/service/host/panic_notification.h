// PanicNotification: what the kernel says for this node when it panics or restarts, so that the others need
// not miss it first: a heartbeat that was sealed beforehand (docs/internals/protocols/membership.md, "The
// last gasp").
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/threads/thread_pool.h"
#include "base/time/time.h"
#include "kmod/user/grant.h"
#include "service/transport/transport.h"

namespace holdfast {

class PanicNotification {
 public:
  PanicNotification(std::shared_ptr<gates::Grant> grant, Transport& transport);

  // Of each heartbeat that goes out. Never blocks: the kernel is told on a thread of its own.
  void on_heartbeat(NodeId to, const std::string& payload, Instant now);
  // What was sealed no longer counts: there is another view.
  void renew_all() { sealed_.clear(); }

 private:
  struct Kernel;
  std::shared_ptr<Kernel> kernel_;  // used by the lane
  Transport& transport_;
  struct Sealed {
    uint32_t key = 0;
    Instant until;
  };
  std::map<NodeId, Sealed> sealed_;
  WorkerThread lane_;
};

}  // namespace holdfast
