// Makes the clients of a virtual IP notice a failover. See docs/internals/protocols/tickle.md.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/threads/polling_worker.h"
#include "core/cluster/core.h"
#include "service/tickle/tickle_worker.h"

namespace holdfast {

// Call the methods from the core's thread. They do not block, because a worker thread handles the lists.
class TickleAcks {
 public:
  // Both callbacks run on `loop`, which the caller closes before it destroys this object.
  TickleAcks(const LoopQueue& loop, NodeId self, ConnectionExchange::Send send,
             std::function<void(api::Event)> publish);
  ~TickleAcks() { shared_->lease_until_ns = 0; }

  // Call after each step of the core.
  void after_step(const core::Core& core);
  // Call with the updates of each step.
  void follow(const core::Output::ReplicaWrite& write, const core::Tree& tree);
  void connected(NodeId peer, uint32_t protocol_version);
  void disconnected(NodeId peer);
  void receive(NodeId from, std::string payload);
  // The number of connections, of all nodes, that this node has stored.
  size_t stored_count() const { return shared_->stored_count; }

 private:
  struct Shared {
    std::atomic<int64_t> lease_until_ns = 0;
    std::atomic<size_t> stored_count = 0;
  };

  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  ServedAddresses served_;
  std::optional<PollingWorker<TickleWorker>> worker_;
};

}  // namespace holdfast
