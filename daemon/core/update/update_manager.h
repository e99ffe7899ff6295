// Replicates the database. See docs/internals/protocols/updates.md.
//
// The quorum owner is the locker. It validates and orders each transaction, and sends and logs it in
// parallel. An update is committed when all members have acknowledged it and it is durable in the log.
// Updates that arrive during a round form the next round. Each stage of a bulk transaction takes its own
// step, so heartbeats continue.
//
// Invariants:
//   U1  Pending updates are contiguous: committed+1 .. received.
//   U2  An update has no external effect, including its answer, before its commit.
//   U3  No sequence number is assigned before the view has recovered.
//   U4  A transaction is validated against all earlier ordered updates, so applying it cannot fail.
//   U5  Each uncommitted update is in the current round or the next round.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

#include "core/log/majority_log.h"
#include "core/membership/membership.h"
#include "model/database/tree.h"
#include "model/properties/bounds.h"

namespace holdfast::core {

// This number of items takes about a millisecond at each stage.
inline constexpr int bulk_items_default = 2048;

class UpdateEvents {
 public:
  virtual ~UpdateEvents() = default;
  virtual void send_peers(NodeSet to, wire::Peer& message) = 0;  // sets the current epoch
  virtual void on_committed_update(wire::Update update, std::vector<ChangeNotice> notices) = 0;
  virtual void on_tree_replaced() = 0;         // a snapshot or checkpoint was loaded
  virtual void on_recovered(Instant now) = 0;  // updates flow again
  virtual void on_members_late(NodeSet members) = 0;
  virtual void on_log_trouble(const std::string& reason) = 0;
  virtual void on_replica_broken(const std::string& reason) = 0;  // this node must leave
  virtual void trace_update(const std::string& text) = 0;
  virtual uint64_t wall_ms() const = 0;
};

class UpdateManager final : public LogSource {
 public:
  struct Limits {
    Duration ack_timeout = Timing{}.update_timeout;  // a member slower than this is removed
    Duration request_timeout = request_max;          // a caller waits at most this long
    Duration hold_timeout = request_hold_max;        // a request waits this long for the quorum
    size_t in_flight_max = 1024;
    // Recovery must fit all uncommitted updates and one more transaction into one record (record_bytes_max).
    // Further requests wait.
    size_t in_flight_bytes_max = 1024 * 1024;
    int bulk_items = bulk_items_default;  // changes and preconditions
  };
  using Done = std::function<void(const Status&, Sequence)>;

  UpdateManager(NodeId self, Incarnation incarnation, UpdateLog& log, UpdateEvents& events);

  const Tree& tree() const { return tree_; }
  Sequence committed() const { return committed_; }
  bool ready() const { return ready_; }
  // True if this step has handled a bulk transaction, so that optional work should wait.
  bool busy() const { return busy_at_ == now_; }
  // Pauses new requests on the locker, at most until the next view. Once the pending updates are committed,
  // the snapshot is the newest state.
  void hold(bool yes);
  bool settled() const { return ready_ && pending_.empty() && log_->idle(); }
  disk::Checkpoint snapshot() const;  // sequence, epoch and tree

  // Submits a transaction. `done` is called once, with its sequence or an error. After a timeout, it may
  // still take effect.
  void submit(Transaction transaction, std::string cause, Instant now, Done done);

  // Sets the stored replica, which helps to repair a damaged quorum LUN (model/lun/salvage.h).
  void set_archive(std::shared_ptr<const disk::Checkpoint> archive) { archive_ = std::move(archive); }
  // Sets the last logged update according to the previous owner. Call it before on_view().
  void set_logged_mark(uint64_t sequence) { logged_mark_ = sequence; }
  uint64_t committed_epoch() const { return committed_epoch_; }
  void set_bulk_items(int items) { limits_.bulk_items = items; }
  void set_ack_timeout(Duration d) { limits_.ack_timeout = d; }

  // Switches to another log. Call it before on_view().
  void use_log(UpdateLog& log) {
    log_->reset();
    log_ = &log;
  }
  const UpdateLog& log() const { return *log_; }
  WitnessLog::Checkpoint logged_state(uint64_t committed) const override;
  std::vector<StoredFile> files_after(uint64_t sequence) const override;
  Lineage lineage_until(uint64_t sequence) const override;

  // A view was installed. `superblock`: layout of the LUN, when this node is its owner.
  void on_view(const View& view, const disk::Superblock* superblock, Instant now);
  // A regroup began, or the node leaves: nothing new is ordered.
  void pause();
  void on_message(NodeId from, wire::Peer message, Instant now);
  void on_time(Instant now);
  Instant next_deadline() const;
  void set_now(Instant now) { now_ = now; }
  uint64_t ordered_total() const { return ordered_total_; }
  void check_invariants() const;

 private:
  struct Request {            // An unanswered request of this node.
    std::string transaction;  // Serialized for a resend, which is cheaper than a copy.
    std::string cause;
    Done done;
    Instant deadline;
  };
  struct Asked {  // A request that the locker has received.
    NodeId origin;
    Incarnation incarnation;
    uint64_t request;
    Transaction transaction;
    std::string cause;
  };
  struct Held {  // cannot be ordered yet
    Asked asked;
    Instant deadline;
  };
  using RequestId = std::tuple<uint64_t, uint64_t, uint64_t>;  // origin, incarnation, request

  // update_manager.cc
  bool is_owner() const { return view_.owner == self_ && view_.epoch.value != 0; }
  void dispatch(uint64_t request, Transaction transaction);
  void dispatch_all_again();
  void worked_on(const Transaction& transaction);
  void handle_request(Asked asked);
  void order(Asked asked);
  bool may_order(const Asked& next) const;
  void reply(NodeId origin, Incarnation incarnation, uint64_t request, const Status& status,
             Sequence sequence);
  void forget_uncommitted();
  void finish_request(uint64_t request, const Status& status, Sequence sequence);
  bool begin_round(uint64_t committed);
  void advance_commit();
  void apply_through(uint64_t sequence);
  void receive(wire::Update update);
  void send_all(wire::Peer& message);
  void remember(const wire::Update& update);
  void order_held();
  void maybe_checkpoint();

  // recovery.cc
  void begin_recovery(const disk::Superblock& superblock);
  void on_report(NodeId from, const wire::RecoveryReport& report);
  void merge_if_complete();
  void bring_up_to_date(NodeId member, const wire::RecoveryReport& report, uint64_t base,
                        uint64_t base_epoch);
  bool log_agrees() const;
  void repair_log();
  void renew_log(uint64_t base, uint64_t base_epoch);
  void complete_merge(const disk::LogBatch& batch, uint64_t base, uint64_t base_epoch);
  void finish_recovery();
  wire::RecoveryReport own_report() const;

  NodeId self_;
  Incarnation incarnation_;
  UpdateLog* log_;
  UpdateEvents& events_;
  Limits limits_;
  Instant now_;
  std::optional<Instant> busy_at_;  // Set until a later step has done the deferred work.
  View view_;
  bool ready_ = false;
  bool paused_ = true;
  bool was_ready_ = false;  // This node has every acknowledged update, because it has completed a recovery.

  std::shared_ptr<const disk::Checkpoint> archive_;
  uint64_t logged_mark_ = 0;
  Tree tree_;                 // committed
  mutable Sequence checked_;  // by check_invariants()
  Sequence committed_;
  uint64_t committed_epoch_ = 0;      // epoch in which the newest committed update was ordered
  std::deque<wire::Update> pending_;  // U1
  uint64_t received_ = 0;             // newest of pending, or committed

  // Locker.
  Tree tip_;           // tree_ + pending_
  uint64_t sent_ = 0;  // The last update of the current round.
  std::map<NodeId, uint64_t> acked_;
  std::map<NodeId, Instant> progress_at_;  // When each member last acknowledged, or was idle.
  uint64_t durable_ = 0;
  std::deque<Held> held_;
  bool held_back_ = false;  // hold()
  bool recovering_ = false;
  Instant recovery_deadline_ = Instant::infinite();
  std::map<NodeId, wire::RecoveryReport> reports_;
  std::optional<RecoveredLog> recovered_log_;
  uint64_t recovery_target_ = 0;
  bool merged_ = false;
  bool repairing_ = false;  // The log is restarting with a checkpoint.

  // Callers.
  uint64_t next_request_ = 1;
  std::map<uint64_t, Request> requests_;
  std::map<RequestId, uint64_t> known_;  // ordered requests -> sequence
  std::deque<RequestId> known_order_;
  uint64_t ordered_total_ = 0;
  size_t in_flight_bytes_ = 0;  // ordered by this node and not committed
};

}  // namespace holdfast::core
