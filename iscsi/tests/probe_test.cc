// Probe: what it finds on real images, its verdicts, and its exercise.
#include <fcntl.h>
#include <unistd.h>

#include <cstring>
#include <nlohmann/json.hpp>

#include "iscsi/probe/probe.h"
#include "iscsi/tests/altered_transport.h"
#include "iscsi/tests/conformance_fixture.h"

namespace holdfast::scsi {
namespace {

class ProbeTest : public TgtdTest {
 protected:
  void put(uint64_t offset, const std::string& bytes) {
    int fd = open(target_->file().c_str(), O_WRONLY | O_CLOEXEC);
    ASSERT_GE(fd, 0);
    EXPECT_EQ(pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset)),
              static_cast<ssize_t>(bytes.size()));
    close(fd);
  }
  void run(const std::string& program) {
    ASSERT_EQ(system((program + " " + target_->file() + " >/dev/null 2>&1").c_str()), 0) << program;
  }
  std::string found() {
    auto lun = connect(1);
    return foreign_content(*lun).value_or("nothing");
  }
};

TEST_F(ProbeTest, EmptyLunIsEmpty) {
  EXPECT_EQ(found(), "nothing");
}

TEST_F(ProbeTest, FindsExt4WithItsLabel) {
  run("mkfs.ext4 -q -F -L holddata -U 01234567-89ab-cdef-0123-456789abcdef");
  EXPECT_EQ(found(),
            "ext4 file system \"holddata\" (UUID 01234567-89ab-cdef-0123-456789abcdef) at byte 1080");
}

TEST_F(ProbeTest, FindsExt2) {
  run("mkfs.ext2 -q -F");
  EXPECT_TRUE(found().starts_with("ext2 file system")) << found();
}

TEST_F(ProbeTest, FindsSwap) {
  run("mkswap -L holdswap");
  EXPECT_TRUE(found().starts_with("swap space \"holdswap\"")) << found();
}

TEST_F(ProbeTest, FindsXfs) {
  TgtdTarget::Options options;
  options.lun_bytes = {320 << 20};  // the smallest xfs that mkfs makes is 300 MiB
  target_ = std::make_unique<TgtdTarget>(options);
  run("mkfs.xfs -q -f -L holdxfs -m uuid=01234567-89ab-cdef-0123-456789abcdef");
  EXPECT_EQ(found(), "xfs file system \"holdxfs\" (UUID 01234567-89ab-cdef-0123-456789abcdef) at byte 0");
}

TEST_F(ProbeTest, FindsPartitionTables) {
  put(510, "\x55\xaa");
  EXPECT_EQ(found(), "MBR partition table at byte 510");
  run("echo , | sfdisk -X gpt");
  EXPECT_EQ(found(), "GPT partition table at byte 512");
}

TEST_F(ProbeTest, FindsABackupGptAtTheEnd) {
  run("echo , | sfdisk -X gpt");
  put(0, std::string(64 << 10, '\0'));
  EXPECT_TRUE(found().starts_with("GPT partition table (backup)")) << found();
}

TEST_F(ProbeTest, FindsDamagedSignatures) {
  put(512, "LABELONE");
  EXPECT_EQ(found(), "unrecognised data at byte 512");
  put(512, std::string(8, '\0'));
  put(0, "LUKS\xba\xbe");
  EXPECT_TRUE(found().starts_with("LUKS")) << found();
  put(0, std::string(6, '\0'));
  put((64 << 20) - 8192, "\xfc\x4e\x2b\xa9");
  EXPECT_EQ(found(), "unrecognised data at byte 67100672");
}

TEST_F(ProbeTest, FindsBytesThatItDoesNotKnow) {
  put(70000, "hello");
  EXPECT_EQ(found(), "unrecognised data at byte 70000");
}

TEST_F(ProbeTest, UnreadableIsNotEmpty) {
  auto lun = connect(1);
  lun->close();
  EXPECT_TRUE(foreign_content(*lun).value_or("").starts_with("unreadable"));
}

TEST_F(ProbeTest, VerdictsOfAnEmptyLun) {
  auto lun = connect(1);
  ProbeReport report = probe(*lun);
  EXPECT_FALSE(report.error);
  EXPECT_TRUE(report.quorum.suitable) << to_text(report);
  EXPECT_FALSE(report.data_disk.suitable);  // tgtd has no PREEMPT AND ABORT
  EXPECT_NE(to_text(report).find("can carry a quorum: yes"), std::string::npos) << to_text(report);
  auto json = nlohmann::json::parse(to_json(report));
  EXPECT_TRUE(json["quorum"]["suitable"]);
  EXPECT_EQ(json["size_bytes"], 64 << 20);
  EXPECT_TRUE(lun->read_keys(soon).value().keys.empty());
}

TEST_F(ProbeTest, VerdictsOfATakenLun) {
  run("mkfs.ext4 -q -F");
  auto lun = connect(1);
  EXPECT_FALSE(probe(*lun).quorum.suitable);
  put(0, "HOLDFAST");
  put(1080, std::string(2, '\0'));
  ProbeReport report = probe(*lun);
  EXPECT_TRUE(report.quorum.suitable) << to_text(report);
  EXPECT_FALSE(report.data_disk.suitable);
  EXPECT_TRUE(foreign_content(*lun)->starts_with("Holdfast quorum log"));
}

TEST_F(ProbeTest, TooSmallForAQuorum) {
  TgtdTarget::Options options;
  options.lun_bytes = {16 << 20};
  target_ = std::make_unique<TgtdTarget>(options);
  auto lun = connect(1);
  EXPECT_FALSE(probe(*lun).quorum.suitable);
}

TEST_F(ProbeTest, ExerciseLeavesNothingBehind) {
  auto lun = connect(1);
  ProbeOptions options;
  options.exercise = true;
  ProbeReport report = probe(*lun, options);
  EXPECT_FALSE(report.exercise.empty());
  EXPECT_TRUE(report.quorum.suitable) << to_text(report);
  EXPECT_TRUE(lun->read_keys(soon).value().keys.empty());
  EXPECT_FALSE(lun->read_reservation(soon).value().held());
}

TEST_F(ProbeTest, ExerciseLeavesUsedLunsAlone) {
  auto owner = connect(2);
  ASSERT_OK(owner->register_ignore(key_of(1, 2), soon));
  auto lun = connect(1);
  ProbeOptions options;
  options.exercise = true;
  ProbeReport report = probe(*lun, options);
  EXPECT_FALSE(report.quorum.suitable);
  EXPECT_EQ(owner->read_keys(soon).value().keys, std::vector<ReservationKey>{key_of(1, 2)});
}

TEST_F(ProbeTest, OnlyReadsWithoutTheExerciseOrWithContent) {
  Alterations how;
  const auto lun = make_altered_lun(attach(url(), 1), how);
  ASSERT_OK(lun->open(soon));
  for (const bool exercise : {false, true}) {
    const ProbeReport report = probe(*lun, {.exercise = exercise});
    EXPECT_TRUE(report.exercise.empty());
    EXPECT_NE(to_text(report).find("not tested: register, reserve, preempt, LUN reset"), std::string::npos);
    put(70000, "data");
  }
  EXPECT_TRUE(
      std::ranges::none_of(how.executed, [](const auto& one) { return one.direction == Direction::out; }));
}

TEST_F(ProbeTest, StorageNeedsAResetOrAnAbort) {
  for (const bool has_abort : {false, true}) {
    Alterations how{.has_reset = false, .has_abort = has_abort};
    const auto lun = make_altered_lun(attach(url(), 1), how);
    ASSERT_OK(lun->open(soon));
    const ProbeReport report = probe(*lun, {.exercise = true});
    EXPECT_EQ(report.quorum.suitable, has_abort) << to_text(report);
    EXPECT_EQ(report.data_disk.suitable, has_abort) << to_text(report);
    EXPECT_EQ(report.lacks_reset, has_abort);
    EXPECT_TRUE(lun->read_keys(soon).value().keys.empty());
  }
}

TEST_F(ProbeTest, EveryPathMustWrite) {
  Alterations read_only;
  const auto first = connect(1), second = make_altered_lun(attach(url(), 2), read_only);
  const std::vector<ProbePath> paths{{"a", first.get()}, {"b", second.get()}};
  EXPECT_TRUE(probe(paths, {.exercise = true}).quorum.suitable);
  read_only.before = [](const Command& command) {
    return command.cdb[0] == 0x8a ? std::optional(Completion{2, 0x7, 0x2700}) : std::nullopt;
  };
  const ProbeReport report = probe(paths, {.exercise = true});
  EXPECT_FALSE(report.quorum.suitable);
  EXPECT_EQ(report.exercise.back().path, "b");
  EXPECT_TRUE(first->read_keys(soon).value().keys.empty());
}

TEST_F(ProbeTest, FindsGatewaysWithSeparateReservations) {
  const TgtdTarget other;
  const auto first = connect(1), second = make_lun(attach(other.url(), 1));
  const std::vector<ProbePath> paths{{"a", first.get()}, {"b", second.get()}};
  EXPECT_NE(to_text(probe(paths, {})).find("not tested: whether all paths share"), std::string::npos);
  EXPECT_FALSE(probe(paths, {.exercise = true}).quorum.suitable);
  EXPECT_FAILS(ErrorCode::unsupported, check_shared_reservations(paths, key_of(0, 1), soon));
  EXPECT_TRUE(first->read_keys(soon).value().keys.empty());
  // Reading is enough on a LUN that is in use.
  ASSERT_OK(first->register_ignore(key_of(1, 1), soon));
  EXPECT_EQ(probe(paths, {}).unshared_paths, std::vector<std::string>{"b"});
}

}  // namespace
}  // namespace holdfast::scsi
