// The interfaces through which a NodeRuntime acts. holdfastd and the simulation implement them.
// All calls come from the thread of the runtime and must not block. They may call NodeRuntime::deliver().
#pragma once
#include <set>
#include <string>
#include <vector>
#include "config/node_config.h"
#include "core/cluster/event.h"
#include "core/cluster/output.h"
#include "journal/journal.h"

namespace holdfast {

class NetworkPort {
 public:
  virtual ~NetworkPort() = default;
  // `from_database` is false while the list comes from the configuration file.
  virtual void set_peers(const std::vector<NodeConfig::Peer>& peers, const std::set<std::string>& revoked,
                         bool from_database) = 0;
  virtual void set_epoch(uint64_t epoch) = 0;
  virtual void send_datagram(NodeId to, const std::string& payload) = 0;
  virtual void send_message(NodeId to, uint64_t epoch, const std::string& payload) = 0;
};

// Clients, and the copies of the database that serve them.
class ClientPort {
 public:
  virtual ~ClientPort() = default;
  virtual void answer(uint64_t client, api::Response response) = 0;
  virtual void set_aside(std::shared_ptr<const disk::Checkpoint> replica) = 0;
  virtual void write_replica(core::Output::ReplicaWrite write) = 0;
  virtual void publish(api::Event event) = 0;
  virtual void ask(core::Output::Question question) = 0;
  virtual void plan(core::Output::Planning planning) = 0;
  virtual void subscribe(core::Output::Subscription subscription) = 0;
};

class MachinePort {
 public:
  virtual ~MachinePort() = default;
  virtual uint64_t wall_ms() = 0;
  // Delivers TimeReached no later than the deadline, which replaces the previous deadline.
  virtual void set_timer(Instant deadline) = 0;
  virtual void set_gates(const core::GateLease& lease) = 0;
  virtual void execute(const core::LunOp& op) = 0;
  virtual void keep_files(const core::FileOrder& order) = 0;
  virtual void fence(const core::FenceOrder& order) = 0;
  virtual void log(Priority priority, const std::string& text) = 0;
  virtual void report_watchdog_problem(const std::string& why) = 0;
};

// Watches the steps of the core.
class StepObserver {
 public:
  virtual ~StepObserver() = default;
  virtual void before_step(const core::Event&) {}
  virtual void before_output(const core::Event&, const core::Output&) {}
  // Called before each item of an output. False halts the runtime for good, as a crash would.
  virtual bool may_continue() { return true; }
  virtual void after_step(const core::Event&, const core::Output&) {}
};

}  // namespace holdfast
