// One round of the arbitration for the quorum LUN: docs/internals/protocols/quorum.md, "Arbitration".
#pragma once
#include <optional>
#include <string>
#include "core/quorum/quorum_manager.h"

namespace holdfast::core {

// The round, the request and the result must outlive the task of run().
class QuorumManager::Round {
 public:
  enum class Outcome : uint8_t {
    passed,  // for run(): this node has won
    lost,    // final; the result has the reason
    retry,   // a command failed, or the LUN changed: start a new round
  };

  Round(QuorumManager& quorum, ArbitrationRequest& request, ArbitrationResult& result);
  Task<Outcome> run();
  // The superblock that a winning round has written.
  const disk::Superblock& superblock() const { return wanted_; }

 private:
  // The five steps.
  Task<Outcome> check_superblock();
  Task<Outcome> take_reservation();
  Task<Outcome> verify_reservation();
  Task<Outcome> write_view();
  Task<Outcome> confirm();

  Outcome yield_to(ReservationKey holder);

  // These evaluate the superblock that was read last.
  bool entitles_us() const { return claim_.entitles_us(head_.superblock); }
  Outcome check_for_winner();

  Outcome lose(std::string reason);

  QuorumManager& quorum_;
  ArbitrationRequest& request_;
  ArbitrationResult& result_;
  QuorumSession& session_;
  const Claim claim_;
  const ReservationKey own_;
  HeadView head_;
  std::optional<DiskHeartbeat> disk_heartbeat_;
  disk::Superblock wanted_;
  bool replaces_abandoned_key_ = false;
  Instant disk_heartbeat_ordered_at_;
};

}  // namespace holdfast::core
