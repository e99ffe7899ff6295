// ScsiLun over a transport that gives one target's odd answers, so that they are tested without that target.
#include "base/bytes.h"
#include "iscsi/scsi/commands.h"
#include "iscsi/scsi/paths_lun.h"
#include "iscsi/scsi/scsi_lun.h"
#include "iscsi/tests/conformance_fixture.h"

namespace holdfast::scsi {
namespace {

// LIO: PERSISTENT RESERVE OUT is answered with 02/0800 for want of a registration, or because it really is
// not ready.
class LioAnswers : public Transport {
 public:
  explicit LioAnswers(std::vector<ReservationKey> registered) : registered_(std::move(registered)) {}
  Status open(const Deadline&) override { return {}; }
  void close() override {}
  bool is_open() const override { return true; }
  Status lun_reset(const Deadline&) override { return {}; }
  Result<Completion> execute(const Command& command, const Deadline&) override {
    if (command.direction == Direction::out) return Completion{2, 0x2, 0x0800, 0};
    std::vector<uint8_t> answer(8 + 8 * registered_.size());
    put_be(&answer[4], 8 * registered_.size(), 4);
    for (size_t i = 0; i < registered_.size(); ++i) put_be(&answer[8 + 8 * i], registered_[i].value, 8);
    std::copy(answer.begin(), answer.end(), static_cast<uint8_t*>(command.data));
    return Completion{0, 0, 0, answer.size()};
  }

 private:
  std::vector<ReservationKey> registered_;
};

TEST(LioAnswersTest, AnInitiatorWithoutARegistrationHasAConflict) {
  const ReservationKey own = key_of(1, 1), other = key_of(1, 2);
  ScsiLun lun(attach("iscsi://192.0.2.1:3260/iqn.x:y/0", 1),
              std::make_unique<LioAnswers>(std::vector<ReservationKey>{other}));
  EXPECT_FAILS(ErrorCode::conflict, lun.reserve(own, type_1, soon));
  EXPECT_FAILS(ErrorCode::conflict, lun.release(own, type_1, soon));
  EXPECT_FAILS(ErrorCode::conflict, lun.clear(own, soon));
}

TEST(LioAnswersTest, ALunThatIsNotReadyStaysBusy) {
  const ReservationKey own = key_of(1, 1);
  ScsiLun lun(attach("iscsi://192.0.2.1:3260/iqn.x:y/0", 1),
              std::make_unique<LioAnswers>(std::vector<ReservationKey>{own}));
  EXPECT_FAILS(ErrorCode::busy, lun.reserve(own, type_1, soon));
  EXPECT_FAILS(ErrorCode::busy, lun.clear(own, soon));
}

// A path that stands by (ALUA): it refuses TEST UNIT READY, and takes reservations.
class Standby : public Transport {
 public:
  Status open(const Deadline&) override { return {}; }
  void close() override {}
  bool is_open() const override { return true; }
  Status lun_reset(const Deadline&) override { return {}; }
  Result<Completion> execute(const Command& command, const Deadline&) override {
    if (command.cdb[0] == 0) return Completion{2, 0x2, 0x040b, 0};
    if (command.cdb[0] == 0x9e) {  // READ CAPACITY(16)
      auto* data = static_cast<uint8_t*>(command.data);
      put_be(data, 8191, 8);
      put_be(data + 8, 512, 4);
    }
    return Completion{0, 0, 0, command.size};
  }
};

TEST(StandbyTest, APathThatStandsByTakesRegistrations) {
  ScsiLun lun(attach("iscsi://192.0.2.1:3260/iqn.x:y/0", 1), std::make_unique<Standby>());
  ASSERT_OK(lun.open(soon));
  EXPECT_TRUE(lun.stands_by());
  EXPECT_OK(lun.register_ignore(key_of(1, 1), soon));
}

TEST(LinuxTargetTest, IsKnownUnderEveryName) {
  Capabilities c;
  c.preempt_and_abort = true;
  c.vendor = "NETAPP";
  c.identities = {"naa.600a098038304437415d4b6a59684a52"};
  EXPECT_TRUE(c.may_abort());
  c.identities = {"naa.6001405a29669255cbad6c3a4a7f935e"};
  EXPECT_FALSE(c.may_abort()) << "the company identifier of the kernel's target";
  c.identities.clear();
  for (const char* vendor : {"LIO-ORG", "SYNOLOGY", "QNAP"}) {
    c.vendor = vendor;
    EXPECT_FALSE(c.may_abort()) << vendor;
  }
  c.vendor = "MYNAS";
  decode_pr_capabilities({0, 8, 0x1d, 0x80, 0xea, 0x01, 0, 0}, c);
  EXPECT_FALSE(c.may_abort()) << "it answers like it";
}

TEST(CapabilitiesTest, ATargetThatDoesNotTellItsTypesMayHaveThemAll) {
  Capabilities c;
  decode_pr_capabilities({0, 8, 0x01, 0x00, 0, 0, 0, 0}, c);
  EXPECT_TRUE(c.supports(type_1));
}

// Two paths to one unit, which work or do not.
class TwoPaths : public ::testing::Test {
 protected:
  // What a path does is looked up at each command.
  class Path : public Transport {
   public:
    explicit Path(const bool& works) : works_(works) {}
    Status open(const Deadline&) override {
      open_ = works_;
      return open_ ? Status{} : fail(ErrorCode::unreachable, "no light");
    }
    void close() override { open_ = false; }
    bool is_open() const override { return open_; }
    Status lun_reset(const Deadline&) override { return {}; }
    Result<Completion> execute(const Command& command, const Deadline&) override {
      if (!works_) {
        open_ = false;
        return fail(ErrorCode::connection_lost, "the light went out");
      }
      if (command.cdb[0] == 0x9e) put_be(static_cast<uint8_t*>(command.data) + 8, 512, 4);
      return Completion{0, 0, 0, command.size};
    }

   private:
    const bool& works_;
    bool open_ = false;
  };

  bool works_[2] = {true, true};
  std::shared_ptr<PathBoard> board_ = std::make_shared<PathBoard>();
  PathsLun lun_{[] { return Attachment::parse_all("iscsi://192.0.2.1,192.0.2.2/iqn.x:y/1"); },
                [this](const Attachment& path) {
                  const bool& works = works_[path.host == "192.0.2.1" ? 0 : 1];
                  return std::make_unique<ScsiLun>(path, std::make_unique<Path>(works));
                },
                board_};
  int in_use() const {
    const auto states = board_->read();
    for (size_t i = 0; i < states.size(); ++i)
      if (states[i].in_use) return static_cast<int>(i);
    return -1;
  }
};

TEST_F(TwoPaths, TheOtherOneIsUsedAfterOneBroke) {
  ASSERT_OK(lun_.open(soon));
  EXPECT_EQ(in_use(), 0);
  works_[0] = false;
  EXPECT_FAILS(ErrorCode::connection_lost, lun_.test_unit_ready(soon));
  EXPECT_FALSE(lun_.is_open()) << "the caller has to prove its reservation anew";
  EXPECT_EQ(board_->read()[0].error, "the light went out");
  works_[0] = true;
  ASSERT_OK(lun_.open(soon));
  EXPECT_EQ(in_use(), 1) << "the one that broke is tried last";
  works_[1] = false;
  EXPECT_FAILS(ErrorCode::connection_lost, lun_.test_unit_ready(soon));
  ASSERT_OK(lun_.open(soon));
  EXPECT_EQ(in_use(), 0);
}

TEST_F(TwoPaths, WithoutOneThatWorksAllAreNamed) {
  works_[0] = works_[1] = false;
  const auto opened = lun_.open(soon);
  EXPECT_FAILS(ErrorCode::unreachable, opened);
  EXPECT_EQ(opened.error().message, "no light; no light");
  EXPECT_EQ(in_use(), -1);
  EXPECT_FAILS(ErrorCode::unreachable, lun_.read_keys(soon));
}

}  // namespace
}  // namespace holdfast::scsi
