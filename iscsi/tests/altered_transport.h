// A session to a real target that behaves like other storage: it can lack the LUN reset, and replace replies.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "iscsi/scsi/commands.h"
#include "iscsi/scsi/scsi_lun.h"

namespace holdfast::scsi {

struct Alterations {
  bool has_reset = true;
  bool has_abort = false;                       // PREEMPT AND ABORT reaches the target as PREEMPT
  ResetRoute reset_route = ResetRoute::direct;  // on any other route, the reset does not reach the target
  // A result of `before` answers the command, which is then not sent. A result of `after` replaces the reply.
  std::function<std::optional<Completion>(const Command&)> before, after;
  std::vector<Command> executed;  // without their data
};

inline bool is_reserve_out(const Command& command, ReserveOut action) {
  return command.cdb[0] == 0x5f && command.cdb[1] == static_cast<uint8_t>(action);
}

class AlteredTransport : public Transport {
 public:
  // `how` must outlive the transport.
  AlteredTransport(const Attachment& attachment, Alterations& how)
      : real_(make_iscsi_transport(attachment)), how_(how) {}
  Status open(const Deadline& deadline) override { return real_->open(deadline); }
  void close() override { real_->close(); }
  bool is_open() const override { return real_->is_open(); }
  Status lun_reset(const Deadline& deadline) override {
    if (how_.reset_route != ResetRoute::direct) return {};
    return how_.has_reset ? real_->lun_reset(deadline) : fail(ErrorCode::unsupported, "no reset handler");
  }
  ResetRoute reset_route() const override { return how_.reset_route; }
  Result<Completion> execute(const Command& command, const Deadline& deadline) override {
    if (const auto reply = how_.before ? how_.before(command) : std::nullopt) return *reply;
    Command sent = command;
    if (how_.has_abort && is_reserve_out(command, ReserveOut::preempt_and_abort))
      sent.cdb[1] = static_cast<uint8_t>(ReserveOut::preempt);
    HOLDFAST_TRY(const Completion real, real_->execute(sent, deadline));
    if (real.status == 0) how_.executed.push_back(command);
    return how_.after ? how_.after(command).value_or(real) : real;
  }

 private:
  const std::unique_ptr<Transport> real_;
  Alterations& how_;
};

inline std::unique_ptr<Lun> make_altered_lun(const Attachment& attachment, Alterations& how) {
  return std::make_unique<ScsiLun>(attachment, std::make_unique<AlteredTransport>(attachment, how));
}

}  // namespace holdfast::scsi
