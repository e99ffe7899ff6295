// Output: orders of one step, in lanes that are executed in this order:
//   safety   hold, halt: never waits for any I/O
//   lun      commands on the quorum LUN, the durable writes among them
//   messages datagrams and channel messages. What depends on a durable write is sent in the step that learns
//   of its
//            completion, so nothing here overtakes one.
//   commands to the resource monitor
//   answers  to API clients; updates, events and questions for who answers in place of the core
//   timers   one deadline
//   trace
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
#include "model/lun/files.h"
#include "proto/api.pb.h"
#include "proto/disk.pb.h"
#include "proto/monitor.pb.h"
#include "proto/tree.pb.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

// This life of the service is over: its resources have ended or are the monitor's to end.
struct LifeEnded {
  std::string reason;
  bool stop = false;         // asked for: exit. Else: begin a new life (a new incarnation) after a back-off
  bool reset = false;        // not before everything has ended: the watchdog is to reset this machine
  bool stood_still = false;  // this node did not run for a while, so that the others took it for dead
  bool hands_over = false;   // the monitors are left alone: they and their resources wait for the next life
};

// What the kernel's write gates of this node let through, by its own clock. Two times instead of a state: the
// kernel keeps them when nobody calls any more.
struct GateLease {
  Instant open_until;  // writes pass before; from then on they wait ...
  Instant close_at;    // ... until here: then the gates are closed, for good
};

// Of Output::log_level: as the configuration of the node says.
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
    std::vector<ChangeNotice> notices;  // what the update really changed, without new values
    bool news = false;                  // else it is what the log tells of the past
    Instant at;
    uint64_t wall_ms = 0;
  };
  // What takes long to answer, or to write down, in a large cluster. `answer` has been given all that only
  // the core knows, and may run on any thread.
  struct Question {
    uint64_t client = 0;
    Asker asker;
    std::function<api::Response(const Tree&, const std::deque<api::Event>& remembered)> answer;
  };
  // What may change thousands of objects is planned in the same way; the result is an event.
  using Planning = std::function<Planned(const Tree&)>;
  struct Subscription {
    uint64_t client = 0;
    uint64_t request = 0;
    api::Subscribe wanted;
    Asker who;
  };

  // safety
  std::optional<LifeEnded> life_ended;
  std::optional<GateLease> gates;
  // lun
  std::vector<LunOp> lun;
  // messages
  std::optional<uint64_t> new_epoch;  // frames of older epochs are dropped from here on
  std::vector<Datagram> datagrams;
  std::vector<Message> messages;
  // commands
  std::optional<std::set<std::string>> monitors;  // that should run beside the shared one, when it changed
  std::vector<monitor::ToMonitor> monitor;        // grants to all of them, an order to the one it names
  std::vector<FileOrder> files;                   // to whoever keeps files of resources
  // answers
  std::vector<Answer> answers;
  std::vector<api::Event> events;
  std::vector<ReplicaWrite> replica;
  // The replica of the last incarnation, if the cluster lacks some of its updates. Save it before `replica`.
  std::shared_ptr<const disk::Checkpoint> set_aside;
  std::vector<Question> questions;
  std::vector<Planning> plannings;
  std::vector<Subscription> subscriptions;
  std::optional<std::string> quorum_device;  // where the quorum lies from now on: the node remembers it
  std::optional<tree::Tree> roster;          // who belongs to the cluster, for a node that is outside
  bool nodes_changed = false;                // addresses, ports or fingerprints in the database changed
  // timers
  Instant next_deadline = Instant::infinite();
  // trace
  std::optional<uint64_t> log_level;  // ClusterLogLevel, when it changed
  std::vector<std::string> trace;
};

}  // namespace holdfast::core
