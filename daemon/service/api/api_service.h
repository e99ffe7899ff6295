// Serves clients. Passes their requests to the core, except those that need the local machine.
#pragma once
#include "check/node/preflight.h"
#include "service/api/api_socket.h"
#include "service/api/boundary_seal.h"
#include "service/api/disk_finder.h"
#include "service/api/readers.h"
#include "service/runtime/node_runtime.h"

namespace holdfast {

class ApiService final : public ClientPort {
 public:
  // `host_status` returns the counters and warnings that the core does not know.
  ApiService(asio::io_context& io, NodeRuntime& runtime, BoundarySeal& seal, NodePreflight& preflight,
             std::function<api::Status()> host_status);
  ~ApiService() override { loop_.close(); }

  Status start(Transport& transport);
  // Rewrites a replica that has fallen behind. Call regularly.
  void poll();
  // Calls `use` later, on the event loop, with a snapshot that any thread may read.
  using Snapshot = std::shared_ptr<const core::Tree>;
  void with_snapshot(std::function<void(Snapshot)> use);

  void answer(uint64_t client, api::Response response) override;
  void set_aside(std::shared_ptr<const disk::Checkpoint> replica) override;
  void write_replica(core::Output::ReplicaWrite write) override;
  void publish(api::Event event) override { readers_.publish(std::move(event)); }
  void ask(core::Output::Question question) override;
  void plan(core::Output::Planning planning) override;
  void subscribe(core::Output::Subscription subscription) override {
    readers_.subscribe(std::move(subscription));
  }

 private:
  void route(core::ApiRequested asked);
  void check_planned(const core::ApiRequested& asked);
  void seal_files(core::ApiRequested asked);
  template <typename Body>
  std::function<void(Result<Body>)> replier(const core::ApiRequested& asked, Body* (api::Response::*field)());

  NodeRuntime& runtime_;
  BoundarySeal& seal_;
  NodePreflight& preflight_;
  const std::function<api::Status()> host_status_;
  LoopQueue loop_;
  WorkerThread fencing_tests_{"fencing test"};
  WorkerThread previews_{"preview"};
  DiskFinder disk_finder_;
  const std::shared_ptr<Replica> replica_;
  Readers readers_;
  ApiSocket socket_;
};

}  // namespace holdfast
