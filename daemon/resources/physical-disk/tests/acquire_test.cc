#include "resources/physical-disk/acquire.h"

#include <gtest/gtest.h>

#include "iscsi/scsi/scsi_lun.h"

namespace holdfast::disk {
namespace {

constexpr Duration one_second = Duration::seconds(1);

// A path on which every command has the same result.
class BrokenPath : public scsi::Transport {
 public:
  explicit BrokenPath(Status opened) : opened_(std::move(opened)) {}
  Status open(const scsi::Deadline&) override { return opened_; }
  void close() override {}
  bool is_open() const override { return opened_.has_value(); }
  Status lun_reset(const scsi::Deadline&) override { return {}; }
  Result<scsi::Completion> execute(const scsi::Command&, const scsi::Deadline&) override {
    return scsi::Completion{2, 0x2, 0x0401, 0};  // in the process of becoming ready
  }

 private:
  const Status opened_;
};

ErrorCode error_of(const std::vector<Status>& paths) {
  Luns luns;
  for (const auto& opened : paths)
    luns.push_back(std::make_unique<scsi::ScsiLun>(scsi::Attachment{}, std::make_unique<BrokenPath>(opened)));
  Taken taken;
  const Status done = acquire(luns, {ReservationKey{1}, {}, "", one_second, nullptr}, &taken);
  return done ? ErrorCode::ok : done.error().code;
}

TEST(Acquire, TellsTheErrorOfThePathThatNeedsTime) {
  const Status not_ready, away = fail(ErrorCode::unreachable, "no route"),
                          refused = fail(ErrorCode::permission, "wrong password");
  EXPECT_EQ(error_of({not_ready, away}), ErrorCode::busy);
  EXPECT_EQ(error_of({away, not_ready}), ErrorCode::busy);
  EXPECT_EQ(error_of({away, refused}), ErrorCode::unreachable);
  EXPECT_EQ(error_of({refused, away}), ErrorCode::unreachable);
  EXPECT_EQ(error_of({refused}), ErrorCode::permission);
}

}  // namespace
}  // namespace holdfast::disk
