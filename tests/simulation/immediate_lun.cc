#include "simulation/immediate_lun.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "iscsi/scsi/scsi_lun.h"

namespace holdfast::sim {
namespace {

constexpr Duration limit = Duration::seconds(1);

class ImmediateTransport final : public scsi::Transport {
 public:
  ImmediateTransport(LogicalUnit& unit, const bool& reachable, Nexus nexus)
      : unit_(unit), reachable_(reachable), nexus_(nexus) {}

  Status open(const scsi::Deadline&) override {
    if (!reachable_) return fail(ErrorCode::unreachable, "the target does not answer");
    unit_.login(nexus_);
    open_ = true;
    return {};
  }
  void close() override { open_ = false; }
  bool is_open() const override { return open_; }

  Result<scsi::Completion> execute(const scsi::Command& command, const scsi::Deadline&) override {
    if (!reachable_) return silence(command.name);
    Request request;
    request.cdb = command.cdb;
    if (command.direction == scsi::Direction::in) request.room_bytes = command.size;
    if (command.direction == scsi::Direction::out)
      request.data =
          std::make_shared<const std::string>(static_cast<const char*>(command.data), command.size);
    const Answer answer = unit_.execute(nexus_, request);
    if (answer.write != 0) HOLDFAST_ASSERT(unit_.land(answer.write));
    scsi::Completion out{answer.status, answer.sense_key, answer.sense_code, 0};
    if (command.direction == scsi::Direction::in) {
      out.transferred = answer.copy_to(command.data, command.size);
    } else if (answer.status == 0) {
      out.transferred = command.size;
    }
    return out;
  }
  Status lun_reset(const scsi::Deadline&) override {
    if (!reachable_) return silence("LOGICAL UNIT RESET");
    unit_.reset(nexus_);
    return {};
  }

 private:
  std::unexpected<Error> silence(const std::string& command) {
    close();
    return fail(ErrorCode::timeout, command + ": no answer");
  }

  LogicalUnit& unit_;
  const bool& reachable_;
  const Nexus nexus_;
  bool open_ = false;
};

TargetKind kind_of(bool preempt_and_abort) {
  TargetKind kind;
  kind.preempt_and_abort = preempt_and_abort;
  return kind;
}

}  // namespace

ImmediateLun::ImmediateLun(uint64_t bytes, bool preempt_and_abort)
    : unit_(bytes, kind_of(preempt_and_abort), "6000") {}

std::unique_ptr<scsi::Lun> ImmediateLun::connect(Nexus nexus) {
  return std::make_unique<scsi::ScsiLun>(scsi::Attachment{},
                                         std::make_unique<ImmediateTransport>(unit_, reachable, nexus));
}

core::LunResult ImmediateLun::execute(Nexus nexus, const core::LunOp& op) {
  const auto find = [this, nexus](const std::string&) {
    return Result<std::unique_ptr<scsi::Lun>>(connect(nexus));
  };
  return executors_.try_emplace(nexus, connect(nexus), find).first->second.run(op);
}

disk::Superblock formatted_superblock(uint64_t lun_bytes) {
  disk::Superblock out;
  out.set_cluster_id("c1");
  out.set_epoch(1);
  out.set_holder(1);
  out.set_log_start_bytes(core::log_offset_bytes);
  out.set_log_size_bytes(core::log_ring_bytes(lun_bytes));
  out.set_checkpoint_offset_bytes(core::checkpoint_offset_bytes);
  out.set_checkpoint_size_bytes(core::checkpoint_slot_bytes);
  return out;
}

void ImmediateLun::write_superblock(const disk::Superblock& superblock) {
  for (int copy = 0; copy < 2; ++copy)
    write(static_cast<uint64_t>(copy) * core::block_bytes, core::encode_superblock(superblock, copy));
}

void ImmediateLun::register_for(Nexus nexus, ReservationKey key) {
  const auto lun = connect(nexus);
  HOLDFAST_ASSERT(lun->open(limit) && lun->register_ignore(key, limit));
}

void ImmediateLun::reserve_for(Nexus nexus, ReservationKey key) {
  register_for(nexus, key);
  const auto lun = connect(nexus);
  constexpr auto type = scsi::ReservationType::write_exclusive;
  HOLDFAST_ASSERT(lun->open(limit));
  HOLDFAST_ASSERT(holder().is_none() ? lun->reserve(key, type, limit)
                                     : lun->preempt(key, holder(), type, false, limit));
}

void ImmediateLun::take_attentions(Nexus nexus) {
  HOLDFAST_ASSERT(connect(nexus)->open(limit));
}

}  // namespace holdfast::sim
