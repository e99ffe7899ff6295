// The orders of one step. Their phases are executed in this sequence:
// 1. Safety orders, which never wait for I/O.
// 2. Commands to the quorum LUN.
// 3. Messages. One that depends on a durable write is sent in the step that learns of its completion.
// 4. Orders to the resource monitors.
// 5. Answers, updates, events and queries for API clients.
// 6. The next deadline.
// 7. Trace lines.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time/time.h"
#include "core/commands/plan.h"
#include "core/quorum/lun_op.h"
#include "model/database/access.h"
#include "model/database/tree.h"
#include "model/fencing/fence_device.h"
#include "model/lun/files.h"
#include "model/state/nodes.h"
#include "proto/api.pb.h"
#include "proto/disk.pb.h"
#include "proto/monitor.pb.h"
#include "proto/tree.pb.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// The incarnation has ended. Its resources have stopped, or the monitors will stop them.
struct IncarnationEnded {
  std::string reason;
  bool stop = false;         // Exit. Otherwise start a new incarnation after a back-off.
  bool reset = false;        // Wait for the watchdog to reset the machine while resources remain.
  bool stood_still = false;  // The node was paused, so the others took it for dead.
  bool hands_over = false;   // Leave the monitors running for the next incarnation.
};

// The lease of the write gates, on the kernel's clock. It consists of deadlines, so it expires even if
// holdfastd hangs.
struct GateLease {
  Instant open_until;  // Writes pass before this time, and then wait.
  Instant close_at;    // The gates close permanently at this time.
};

// This value of Output::log_level selects the level in holdfast.toml.
inline constexpr uint64_t own_log_level = UINT64_MAX;

struct Output {
  struct Datagram {
    NodeId to;
    std::string payload;
  };
  struct Message {
    NodeId to;
    uint64_t epoch = 0;
    std::string payload;
  };
  struct Answer {
    uint64_t client = 0;
    api::Response response;
  };
  struct ReplicaWrite {  // either one update, or the whole tree
    std::optional<wire::Update> update;
    bool whole_tree = false;
    std::vector<ChangeNotice> notices;  // The effective changes, without new values.
    bool news = false;                  // False for a replay of the log.
    Instant at;
    uint64_t wall_ms = 0;
  };
  // A query that can be expensive in a large cluster. `answer` has captured the core's state, and may run on
  // any thread.
  struct Question {
    uint64_t client = 0;
    Asker asker;
    std::function<api::Response(const Tree&, const std::deque<api::Event>& remembered)> answer;
  };
  // An expensive plan. Its result returns to the core as an event.
  using Planning = std::function<Planned(const Tree&)>;
  struct Subscription {
    uint64_t client = 0;
    uint64_t request = 0;
    api::Subscribe wanted;
    Asker who;
  };

  // safety
  std::optional<IncarnationEnded> incarnation_ended;
  std::optional<GateLease> gates;
  // lun
  std::vector<LunOp> lun;
  // messages
  std::optional<uint64_t> new_epoch;  // frames of older epochs are dropped from here on
  std::vector<Datagram> datagrams;
  std::vector<Message> messages;
  // commands
  std::optional<std::set<std::string>> monitors;  // The wanted separate monitors, if changed.
  std::vector<monitor::ToMonitor> monitor;        // Grants go to all monitors, and an order to the named one.
  std::vector<FileOrder> files;                   // Orders for checkpointed files.
  std::vector<FenceOrder> fence;
  // answers
  std::vector<Answer> answers;
  std::vector<api::Event> events;
  std::vector<ReplicaWrite> replica;
  // The replica of the last incarnation, if the cluster lacks some of its updates. Save it before `replica`.
  std::shared_ptr<const disk::Checkpoint> set_aside;
  std::vector<Question> questions;
  std::vector<Planning> plannings;
  std::vector<Subscription> subscriptions;
  std::optional<std::string> quorum_device;  // A new quorum device, which the node must store.
  // The devices of all witnesses, which the node must store. The configured device keeps its local name.
  std::optional<std::vector<std::string>> witnesses;
  std::optional<tree::Tree> roster;                  // The node list, received as a non-member.
  std::optional<std::vector<NodeAddress>> networks;  // New networks of this node, which it must store.
  bool nodes_changed = false;  // addresses, ports or fingerprints in the database changed
  // timers
  Instant next_deadline = Instant::infinite();
  // trace
  std::optional<uint64_t> log_level;  // ClusterLogLevel, when it changed
  std::vector<std::string> trace;
  std::vector<monitor::LogLine> monitor_log;  // without secrets
};

}  // namespace holdfast::core
