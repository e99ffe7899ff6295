// The facts that adapters pass to the core. The core reads no clock, so each step also gets the time.
#pragma once

#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"
#include "core/commands/plan.h"
#include "core/failover/executor/local_monitors.h"  // MonitorStarted, MonitorDied, LeftSwept
#include "core/quorum/lun_op.h"
#include "core/reports/readiness_report.h"
#include "model/database/access.h"
#include "model/fencing/fence_device.h"
#include "model/lun/files.h"
#include "model/state/connectivity.h"
#include "model/state/load.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"
#include "proto/tree.pb.h"

namespace holdfast::core {

struct Started {
  std::vector<Left> left;                       // Resources that an earlier incarnation failed to stop.
  bool stood_still = false;                     // That incarnation left only because it was paused.
  std::vector<monitor::Handover> adopted = {};  // Monitors from that incarnation.
};
struct TimeReached {};
// An authenticated datagram that has passed the replay window. `payload` is a wire::Heartbeat.
struct DatagramReceived {
  NodeId from;
  Incarnation incarnation;
  int network = 0;
  std::string payload;
  Instant received_at;
};
// A message of the ordered channel; `payload` is a wire::Peer.
struct MessageReceived {
  NodeId from;
  Incarnation incarnation;
  std::string payload;
};
struct PeerConnected {
  NodeId peer;
  Incarnation incarnation;
  std::string software;
};
struct PeerDisconnected {
  NodeId peer;
  std::string why;
};
struct NetworkChanged {
  int network = 0;
  bool up = false;
};
struct LunCompleted {
  LunResult result;
};
struct QuorumPathsSeen {
  struct Path {
    std::string name;
    bool in_use = false;
    std::string error;  // Empty if the path works.
  };
  std::vector<Path> paths;
};
struct MonitorSaid {
  monitor::FromMonitor message;
  std::string monitor = {};
};
struct ApiRequested {
  uint64_t client = 0;
  api::Request request;
  Asker asker;      // From the peer credentials.
  std::string who;  // "root via holdfast"
};
struct ApiClosed {
  uint64_t client = 0;
};
struct LoadSampled {
  Load load;
};
// An adapter (the enrollment of a node) needs a change of the database. `done` is called once, within a step.
struct TransactionAsked {
  tree::Transaction transaction;
  std::string cause;
  std::function<void(const Status&)> done;
};
// holdfastd has received SIGTERM. The groups move away, and the node then leaves.
struct StopRequested {
  std::string why;
  bool restart = false;  // A restart, which moves and stops nothing during maintenance.
};

using Event = std::variant<Started, TimeReached, DatagramReceived, MessageReceived, PeerConnected,
                           PeerDisconnected, NetworkChanged, LunCompleted, QuorumPathsSeen, MonitorStarted,
                           MonitorDied, LeftSwept, MonitorSaid, ApiRequested, ApiClosed, LoadSampled,
                           ReadinessChecked, TransactionAsked, StopRequested, FilesCaptured, FilesRestored,
                           Planned, ConnectivityProbed, HealthChecked, FenceAgentFinished>;

}  // namespace holdfast::core
