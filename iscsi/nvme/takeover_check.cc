#include "iscsi/nvme/takeover_check.h"

#include <future>

#include "iscsi/block/signatures.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/nvme/nvme_lun.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/scsi/clear_all.h"

namespace holdfast::nvme {
namespace {

using scsi::Lun;

constexpr auto exclusive = scsi::ReservationType::write_exclusive;
constexpr size_t checked_block_bytes = 4096;
constexpr uint64_t checked_block_at = scsi::examined_head_bytes - checked_block_bytes;
// How long the victim withholds the data of its write. A target that does not wait answers much sooner.
constexpr auto withheld_for = std::chrono::milliseconds(700);

std::unexpected<Error> misbehaves(std::string_view how) {
  return fail(ErrorCode::unsupported, fmt::format("the NVMe target cannot fence a node: {}", how), 0,
              "Update the software of the target, or use other storage");
}

bool is_conflict(const Status& result) {
  return !result && result.error().code == ErrorCode::conflict;
}

class TakeoverCheck {
 public:
  TakeoverCheck(uint16_t tag, Duration limit) : tag_(tag), limit_(limit) {}

  Result<bool> run(const std::vector<scsi::Attachment>& paths) {
    HOLDFAST_TRY(second_, connect_as(paths, "", limit_));
    RETURN_IF_ERROR(connect_victim(paths));
    HOLDFAST_TRY(const auto before, victim_->read_reservation(limit_));
    Result<bool> checked = take_and_change_key(before).and_then([&] { return preempt_during_write(); });
    if (has_unanswered_write_) {
      Error error =
          checked ? Error{ErrorCode::timeout, 0, "a write of the test has no answer", ""} : checked.error();
      error.hint = how_to_end_test_write;
      return fail(std::move(error));
    }
    const Status cleared = connect_as(paths, "", limit_).and_then([&](const auto& lun) {
      return before.held() ? leave_idle(*lun) : scsi::clear_all(*lun, limit_);
    });
    return checked && !cleared ? fail(cleared.error()) : checked;
  }

 private:
  // The keys 1 and 2 write.
  ReservationKey key(uint64_t number) const {
    return number == 0 ? ReservationKey::make(tag_, 0, NodeId{0xf0}) : key_of_test_write(tag_, number);
  }
  Status rewrite(Lun& lun) {
    Status written = lun.write(checked_block_at, block_.data(), block_.size(), limit_);
    if (!written && written.error().uncertain()) has_unanswered_write_ = true;
    return written;
  }

  Status leave_idle(Lun& lun) const {
    HOLDFAST_TRY(const auto now, lun.read_reservation(limit_));
    if (now.key != key(1) && now.key != key(2)) return {};
    RETURN_IF_ERROR(lun.register_key({}, key(0), limit_));
    return lun.preempt(key(0), now.key, exclusive, true, limit_);
  }

  Status connect_victim(const std::vector<scsi::Attachment>& paths) {
    const auto withhold = [this] {
      std::call_once(asked_once_, [this] { asked_for_data_.set_value(); });
      may_send_data_.wait();
    };
    Status opened;
    for (scsi::Attachment path : paths) {
      path.nvme.host_id.clear();
      victim_ = std::make_unique<NvmeLun>(path, make_tcp_transport(path, withhold));
      if ((opened = victim_->open(limit_))) break;
    }
    return opened;
  }

  Status take_and_change_key(const scsi::Reservation& before) {
    RETURN_IF_ERROR(victim_->register_key({}, key(0), limit_));
    RETURN_IF_ERROR(before.held() ? victim_->preempt(key(0), before.key, exclusive, true, limit_)
                                  : victim_->reserve(key(0), exclusive, limit_));
    RETURN_IF_ERROR(victim_->register_key(key(0), key(1), limit_));
    HOLDFAST_TRY(const auto now, second_->read_reservation(limit_));
    if (now.key != key(1)) return misbehaves("the reservation does not follow the key of its holder");
    RETURN_IF_ERROR(victim_->read(checked_block_at, block_.data(), block_.size(), limit_));
    RETURN_IF_ERROR(second_->register_key({}, key(2), limit_));
    const Status written = rewrite(*second_);
    if (written) return misbehaves("a host without the reservation can write");
    return is_conflict(written) ? Status{} : written;
  }

  Result<bool> preempt_during_write() {
    auto write = std::async(std::launch::async, [this] { return rewrite(*victim_); });
    if (asked_for_data_.get_future().wait_for(std::chrono::nanoseconds(limit_.ns)) !=
        std::future_status::ready) {
      send_data_.set_value();
      RETURN_IF_ERROR(write.get());
      return misbehaves("a write completes without its data");
    }
    auto preempt = std::async(std::launch::async,
                              [this] { return second_->preempt(key(2), key(1), exclusive, true, limit_); });
    const bool was_early = preempt.wait_for(withheld_for) == std::future_status::ready;
    send_data_.set_value();
    const bool written = write.get().has_value();
    RETURN_IF_ERROR(preempt.get());
    has_unanswered_write_ = false;  // A target may close the connection of the victim.
    if (written && was_early) return misbehaves("a write of the old holder completes after the takeover");
    if (rewrite(*victim_)) return misbehaves("a preempted host can write");
    RETURN_IF_ERROR(rewrite(*second_));
    return !was_early;
  }

  const uint16_t tag_;
  const Duration limit_;
  std::string block_ = std::string(checked_block_bytes, '\0');
  bool has_unanswered_write_ = false;
  std::once_flag asked_once_;
  std::promise<void> asked_for_data_, send_data_;
  const std::shared_future<void> may_send_data_ = send_data_.get_future();
  std::unique_ptr<Lun> victim_, second_;
};

}  // namespace

Result<bool> check_takeover(const std::vector<scsi::Attachment>& paths, uint16_t tag, Duration limit) {
  return TakeoverCheck(tag, limit).run(paths);
}

}  // namespace holdfast::nvme
