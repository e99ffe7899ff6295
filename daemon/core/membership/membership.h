// Implements heartbeats, join, leave and regroup, and keeps the views of all members identical. See
// docs/internals/protocols/membership.md. Each datagram is self-contained, so loss, duplication and
// reordering need no special handling.
//
// Invariants:
//   MEM1  The installed epoch never decreases, and a view is installed only after it has won the quorum.
//   MEM2  A node accepts at most one nomination per epoch, and none below an accepted one.
//   MEM3  A member echoes no heartbeats during a regroup, so the lease of a removed node expires.
//   MEM4  A member leaves when it hears of a newer epoch that excludes it.
//   MEM5  A starved node listens before it accuses another node.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/membership/name_filter.h"
#include "core/quorum/quorum_manager.h"
#include "model/properties/timing_settings.h"
#include "proto/wire.pb.h"

namespace holdfast::core {

struct View {
  Epoch epoch;
  NodeId owner;  // quorum owner and locker
  std::map<NodeId, Incarnation> members;
  NodeSet set() const;
  bool contains(NodeId id, Incarnation incarnation) const;
  static View from(const wire::View& message);
  wire::View to_message() const;
  std::string text() const;  // "epoch 7 {1,2,3} owner 1"
};

enum class Phase : uint8_t { joining, forming, member, regroup, leaving };
const char* to_string(Phase phase);

// Why a regroup began. Traced and counted.
enum class RegroupCause : uint8_t {
  none,
  heartbeat_timeout,
  told_by_peer,
  incarnation_changed,
  node_going,
  join,
  quorum_rekey,
  quorum_unreachable_at_owner,
  quorum_move,
  update_timeout,
  configuration = 11  // Heartbeats carry these numbers. 10 is unused.
};
const char* to_string(RegroupCause cause);

class MembershipEvents {
 public:
  virtual ~MembershipEvents() = default;
  virtual void send_heartbeat(NodeId to, const wire::Heartbeat& heartbeat) = 0;
  virtual void on_regroup_begun(RegroupCause cause, const std::string& detail) = 0;
  virtual void on_view_installed(const View& previous, const View& now, NodeSet removed) = 0;
  // The incarnation must end. Its resources are force-stopped, and the node then tries to rejoin.
  virtual void on_must_leave(const std::string& reason) = 0;
  virtual bool connected(NodeId peer) const = 0;  // a TLS session exists
  virtual NodeSet configured() const = 0;         // nodes of the database (or of the configuration file)
  virtual uint32_t functional_level() const = 0;  // A node below this level is not admitted.
  virtual std::string node_name(NodeId id) const = 0;
  // True if the replica of a joining node has updates that the cluster lacks.
  virtual bool has_diverged(const wire::ReplicaState&) const { return false; }
  virtual bool runs_resources() const { return false; }
  virtual uint64_t wall_ms() const { return 0; }
  // True if this node has lost its links or its gateway, and one of `rivals` may not have.
  virtual bool may_be_worse_than(NodeSet /*rivals*/) const { return false; }
  virtual void trace(const std::string& text) = 0;
  std::string node_names(NodeSet nodes) const;  // Returns names such as "n1, n2".
};

struct PeerInfo {
  Instant last_heard;  // any datagram of its current incarnation
  Incarnation incarnation;
  Phase phase = Phase::joining;
  uint64_t epoch = 0;
  uint64_t sent_at_ns = 0;            // of the newest heartbeat, its clock
  Instant received_at;                // when that one arrived, our clock
  Duration ahead;                     // Its clock minus ours, from the same heartbeat.
  std::optional<Duration> was_ahead;  // The offset when our membership was last certain.
  uint64_t heartbeat_epoch = 0;
  Instant echoed_receipt;  // The arrival of its newest heartbeat that we echoed (MEM3).
  bool reaches_lun = false;
  bool going = false;
  bool resources_ended = false;
  uint64_t echo_ns = 0;  // our newest send time that it echoed in our epoch
  uint64_t echo_epoch = 0;
  NodeSet heard;
  uint64_t disk_epoch = 0, disk_ballot = 0;
  std::vector<uint64_t> witnesses;                // The ids of those that it reaches.
  std::vector<WitnessLatency> witness_latencies;  // In the same order.
  std::vector<uint64_t> rolled_back_witnesses;
  uint64_t quorum_created_ms = 0;
  wire::ReplicaState replica;
  NodeSet diverged;
  bool stopping = false;
  bool runs_resources = false;
  Instant member_since;  // Never, unless its heartbeats report it.
  Instant guard_until;   // As the peer has last reported it. Only the status uses it.
  bool records_incarnation = false;
  uint64_t applied = 0;  // sequence of the newest update that is in its database
  Duration lease;        // The longest lease that it may still have.
  wire::Load load;
  uint32_t core_late_ms = 0;
  std::array<Instant, networks_max> last_heard_on{};
  uint64_t accepted = 0;  // nomination it accepted
  uint64_t lost = 0;
  uint32_t version_max = 0;
  NameFilter left;          // Resources that its earlier incarnation failed to stop.
  Instant prolonged_until;  // The end of its maintenance, on our clock.
};

class Membership {
 public:
  Membership(NodeId self, Incarnation incarnation, std::string name, Timing timing, QuorumManager& quorum,
             MembershipEvents& events);

  void start(Instant now);
  // Returns false for a duplicate from another network.
  bool on_heartbeat(NodeId from, Incarnation incarnation, int network, const wire::Heartbeat& heartbeat,
                    Instant received_at, Instant now);
  // Records that the last heartbeat has also arrived on this network.
  void heard_again(NodeId from, int network, Instant received_at);
  void on_arbitrated(const ArbitrationResult& result, Instant now);
  void on_time(Instant now);
  Instant next_deadline() const;
  // The core ran late by `late` (it was starved): MEM5.
  void on_starved(Duration late, Instant now);

  // Members that did not acknowledge an update in time.
  void accuse(NodeSet suspects, Instant now);
  // Makes the quorum owner start a view with an epoch above `epoch`.
  void pass_epoch(uint64_t epoch, Instant now);
  // Only the coordinator of a regroup names the owner, so only it may call move_quorum().
  bool moves_quorum() const;
  void move_quorum(NodeId to, Instant now);
  bool reaches_lun(NodeId member) const;  // From its last heartbeat.
  bool reaches_witness(NodeId member, uint64_t id) const;
  WitnessLatency latency_of(uint64_t witness_id) const;  // For the member with the longest path.
  // True if any member has seen the witness return with older data.
  bool has_gone_back(uint64_t witness_id) const;
  // Announces that this node is leaving. `resources_ended` may follow later.
  void leave(const std::string& reason, Instant now);
  void resources_ended(Instant now);
  void set_timing(const Timing& timing, Instant now);
  // While `why` is not empty, the node neither forms nor joins.
  void set_readiness_problem(std::string why) { readiness_problem_ = std::move(why); }
  void set_load(wire::Load load) { load_ = load; }
  // Announces the resources that an earlier incarnation failed to stop, so that the restart is not taken as
  // proof of their stop.
  void set_left(NameFilter left) { left_ = std::move(left); }
  void set_stopping() { stopping_ = true; }
  void set_replica(const wire::ReplicaState& replica) {
    replica_ = replica;
    known_created_ms_ = replica.quorum_created_ms();
  }
  // Sets the creation time of the quorum LUN that the cluster database names.
  void set_quorum_created(uint64_t created_ms) { known_created_ms_ = created_ms; }
  // Heartbeats carry the remaining time, because the clock of a virtual machine may have been paused.
  void set_prolonged(Instant until) { prolonged_until_ = until; }
  void set_applied(Sequence applied) { applied_ = applied; }
  // Joins are possible only while the view is recovered.
  void set_ready(bool ready) {
    if (ready)
      recovered_ = Recovered::yes;
    else if (recovered_ == Recovered::yes)
      recovered_ = Recovered::before;
  }

  Phase phase() const { return phase_; }
  // True while this node forms the cluster, if the last view did not end on purpose.
  bool forms_after_crash() const { return phase_ == Phase::forming && follows_crash_; }
  const std::string& phase_reason() const { return phase_reason_; }
  const View& view() const { return view_; }
  bool is_owner() const { return phase_ == Phase::member && view_.owner == self_; }
  const std::map<NodeId, PeerInfo>& peers() const { return peers_; }
  const Timing& timing() const { return timing_; }
  RegroupCause last_cause() const { return last_cause_; }
  // The other members whose heartbeats have timed out.
  NodeSet silent_members(Instant now) const;
  // Until this local time, the node may run resources that are not disk-fenced. A non-member has no lease.
  Instant lease_until() const { return lease_until_; }
  // Until this time, they may run even without holdfastd (core/cluster/maintenance.h).
  Instant prolonged_until() const { return prolonged_until_; }
  // True if the node was paused, and has not confirmed its membership since.
  bool stood_still() const { return stood_still_; }
  // Resources that are not disk-fenced must not start before this time, when the leases of removed nodes end.
  Instant guard_until() const { return guard_until_; }
  Incarnation incarnation() const { return incarnation_; }
  const wire::ReplicaState& replica() const { return replica_; }
  // The lowest version that the current quorum LUN can have.
  LunVersion expected_lun(Instant now) const;
  // Nodes that the quorum owner keeps out because their replicas have diverged.
  NodeSet diverged() const;
  // These return the newest nomination of the current regroup, or null, and the accepted epoch.
  const wire::Nomination* nomination() const {
    return regroup_ && regroup_->nomination ? &*regroup_->nomination : nullptr;
  }
  uint64_t accepted() const { return regroup_ ? regroup_->accepted : 0; }
  Duration last_regroup() const { return last_regroup_; }
  void check_invariants() const;

 private:
  struct Row {
    Incarnation incarnation;
    uint32_t version = 0;
    NodeSet heard;
    bool settled = false;
    bool reaches_lun = false;
    std::vector<Predecessor> promises;
    uint64_t promised() const { return promises.empty() ? 0 : promises.back().epoch.value; }
  };
  struct Regroup {
    uint64_t base = 0;   // epoch of the regrouped view
    bool guest = false;  // this node is being joined, not a member of the base view
    Instant begun;
    RegroupCause cause = RegroupCause::none;
    std::map<NodeId, Row> rows;
    std::map<NodeId, Instant> heard_at;  // last datagram of this regroup
    NodeSet given_up;
    NodeSet accused;  // Missed an acknowledgement, and are excluded from this regroup.
    std::map<NodeId, Incarnation> joiners;
    NodeSet reluctant;                           // joiners that did not accept in time
    NodeId wanted_owner;                         // quorum move
    std::optional<wire::Nomination> nomination;  // newest known
    uint64_t accepted = 0;
    uint64_t arbitrating = 0;  // The epoch of the running arbitration.
    Instant nominated_at;
    bool pruned = false;
    uint64_t news = 0;  // changes with any row and with the nomination
    Instant news_at;
  };

  // membership.cc
  Duration longest_lease(Instant now) const;
  WitnessLatency measured_by(NodeId member, uint64_t witness_id) const;
  static void note_heard(PeerInfo& peer, int network, Instant received_at);
  bool note_peer(PeerInfo& peer, Incarnation incarnation, int network, const wire::Heartbeat& heartbeat,
                 Instant received_at);
  void heartbeat_as_member(NodeId from, const wire::Heartbeat& heartbeat, Instant now);
  void heartbeat_as_outsider(NodeId from, const wire::Heartbeat& heartbeat, Instant now);
  void tick_member(Instant now);
  void consider_join(Instant now);
  void renew_lease(Instant now);
  bool everybody_is_member() const;
  void broadcast(Instant now);
  wire::Heartbeat make_heartbeat(Instant now) const;
  void echo(NodeId to, wire::Heartbeat& heartbeat);
  void must_leave(const std::string& reason, Instant now);
  void install(const View& view, Instant now);
  bool heard_recently(NodeId id, Instant now) const;

  // See regroup.cc. `prepare` runs before the first tick, in which a single node already decides.
  void enter_regroup(RegroupCause cause, const std::string& detail, Instant now,
                     const std::function<void(Regroup&)>& prepare = {});
  void enter_as_guest(const wire::Heartbeat& heartbeat, Instant now);
  void heartbeat_in_regroup(NodeId from, const wire::Heartbeat& heartbeat, Instant now);
  void tick_regroup(Instant now);
  void note_news(Instant now);
  Duration regroup_pace(Instant now) const;
  void settle(Instant now);
  void note_reluctant(Instant now);
  void close_and_nominate(Instant now);
  void accept(const wire::Nomination& nomination, Instant now);
  void arbitrate_if_all_accepted(Instant now);
  void init_regroup(uint64_t base, RegroupCause cause, Instant now);
  Row& own_row() { return regroup_->rows[self_]; }
  NodeSet participants() const;
  NodeSet reaching() const;
  NodeSet rivals_of(NodeSet set) const;
  Duration arbitration_delay(NodeSet set) const;

  // forming.cc
  void tick_joining(Instant now);
  uint64_t owners_lun_created_ms() const;
  bool quorum_was_rebuilt(Instant now) const;
  bool forms_first(NodeId id, const PeerInfo& peer) const;
  std::string why_wait_for_peers(Instant now) const;
  std::string why_lun_may_be_a_copy(Instant now) const;
  static bool is_outside(NodeId id, const PeerInfo& peer, const disk::Superblock& superblock);
  // Returns an empty string if the node may form now. If the last view may be alive, sets `silent_since`.
  std::string why_not_form(Instant now, Instant* silent_since) const;

  NodeId self_;
  Incarnation incarnation_;
  std::string name_;
  Timing timing_;
  QuorumManager& quorum_;
  MembershipEvents& events_;
  Phase phase_ = Phase::joining;
  std::string phase_reason_;
  std::string readiness_problem_;
  View view_;
  Instant member_since_, installed_at_;
  std::map<NodeId, PeerInfo> peers_;
  std::optional<Regroup> regroup_;
  RegroupCause last_cause_ = RegroupCause::none;
  Instant started_at_, next_heartbeat_, lease_until_, quiet_until_;
  ptrdiff_t answering_witnesses_ = 0;  // in the last step
  Instant guard_until_;                // The end of the leases of removed nodes.
  // The lease that this node uses. It grows only after every member has the update `timing_since_`, because
  // they must know how long to wait after removing this node.
  Duration lease_;
  Sequence timing_since_;
  // The last time when all configured nodes were members and in contact. No node can have been waiting to
  // form since before that.
  Instant whole_at_;
  Duration old_lease_;  // The previous lease, if it was longer.
  Instant old_lease_until_;
  Instant owner_degraded_since_;
  Instant join_blocked_until_;
  Instant form_blocked_until_;
  // The holder and the superblock's view at the last attempt to form.
  ReservationKey found_holder_;
  Predecessor found_over_;
  Instant reached_since_;  // Since when this node, outside a view, has been reading the quorum.
  Instant written_since_;  // Since when this node, outside a view, has seen steady writes to the quorum.
  bool follows_crash_ = false;
  Instant formed_over_;  // The last disk heartbeat of the silent view that this view replaced.
  Instant leave_at_;     // When to leave after being pruned or defeated.
  std::string leave_reason_;
  uint64_t lost_epoch_ = 0;
  uint64_t highest_promise_ = 0;  // MEM2, across all regroups of this incarnation.
  bool resources_ended_ = false;  // Valid while leaving.
  enum class Recovered : uint8_t { never, before, yes } recovered_ = Recovered::never;
  bool stood_still_ = false;
  uint32_t core_late_ms_ = 0;
  wire::Load load_;
  NameFilter left_;
  bool stopping_ = false;
  wire::ReplicaState replica_;
  uint64_t known_created_ms_ = 0;
  NodeSet diverged_;
  Instant prolonged_until_;
  Sequence applied_;
  Duration last_regroup_;
  int64_t last_sent_ns_ = 0;
};

}  // namespace holdfast::core
