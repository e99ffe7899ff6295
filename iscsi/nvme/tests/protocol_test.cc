#include <gtest/gtest.h>

#include "base/tests/random.h"
#include "iscsi/nvme/decode.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/nvme/tests/scripted_queue.h"

namespace holdfast::nvme {
namespace {

using Script = ScriptedQueue;

TEST(NvmeQueue, JoinsTheDataOfARead) {
  std::string buffer(8, '-');
  const auto done = Script().run(opcode::read, buffer,
                                 Script::header(Script::data_pdu, 0, 3) + "abc" +
                                     Script::header(Script::data_pdu, 3, 5, 0x0c) + "defgh");
  ASSERT_TRUE(done) << done.error().text();
  EXPECT_EQ(buffer, "abcdefgh");
}

TEST(NvmeQueue, SplitsTheDataOfAWriteAtTheLimitOfTheTarget) {
  Script target;
  std::string buffer = std::string(4096, 'a') + std::string(4096, 'b');
  ASSERT_TRUE(
      target.run(opcode::write, buffer,
                 Script::header(Script::request_pdu, 0, 8192) + Script::header(Script::response_pdu)));
  const std::string sent = target.received();
  ASSERT_EQ(sent.size(), 72u + 2 * (24 + 4096));
  EXPECT_EQ(sent.substr(72 + 24, 4096) + sent.substr(sent.size() - 4096), buffer);
}

TEST(NvmeQueue, RefusesAnswersThatDoNotFitTheCommand) {
  std::string other_command = Script::header(Script::response_pdu);
  other_command[20] = 2;
  const std::pair<uint8_t, std::string> cases[] = {
      {opcode::read, Script::header(Script::data_pdu, 0, 9, 0x0c) + "123456789"},
      {opcode::read, Script::header(Script::data_pdu, 4, 4, 0x0c) + "1234"},
      {opcode::read, Script::header(Script::data_pdu, 0, 4, 0x0c) + "1234"},
      {opcode::read, Script::header(Script::response_pdu)},
      {opcode::read, Script::header(Script::request_pdu, 0, 8)},
      {opcode::write, Script::header(Script::request_pdu, 4, 8)},
      {opcode::write, Script::header(Script::request_pdu, UINT32_MAX, 2)},
      {opcode::write, Script::header(Script::data_pdu, 0, 8, 0x0c) + "12345678"},
      {opcode::write, other_command},
      {opcode::write, Script::header(3)},
      {opcode::write, Script::header(Script::response_pdu).substr(0, 10)}};
  for (const auto& [code, script] : cases) {
    std::string buffer(8, '-');
    const auto done = Script().run(code, buffer, script);
    ASSERT_FALSE(done) << to_hex(as_u8(script), script.size());
    EXPECT_TRUE(done.error().uncertain());
  }
}

TEST(NvmeDecode, ListsAHostOnceForAllItsControllers) {
  std::string page(4096, '\0');
  page[4] = 1;
  page[5] = 3;
  for (const int entry : {1, 2, 3}) {
    page[64 * entry + 2] = entry < 3 ? 1 : 0;
    page[64 * entry + 8] = page[64 * entry + 16] = entry < 3 ? 7 : 9;
  }
  const auto report = decode_report(page);
  ASSERT_TRUE(report);
  EXPECT_EQ(report->reservation.key.value, 7u);
  EXPECT_EQ(report->reservation.type, scsi::ReservationType::write_exclusive);
  ASSERT_EQ(report->hosts.size(), 2u);
  EXPECT_EQ(report->hosts[1].transport_id, "09000000-0000-0000-0000-000000000000");
  EXPECT_FALSE(report->hosts[1].holder);
  page[5] = 64;
  EXPECT_EQ(decode_report(page).error().code, ErrorCode::corrupt);
}

TEST(NvmeDecode, RandomPagesGiveAnErrorOrUsableValues) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    std::string page(identify_bytes, '\0');
    for (char& byte : page) byte = random.chance(70) ? '\0' : static_cast<char>(random.below(round + 56));
    scsi::Capabilities can;
    const size_t transfer_bytes = decode_controller(page, &can);
    EXPECT_TRUE(transfer_bytes >= 4096 && transfer_bytes <= 128 * 1024);
    EXPECT_TRUE(!decode_namespace(page, &can) || 4096 % can.block_size == 0);
    EXPECT_LE(decode_identities(page).size(), 3u);
    EXPECT_TRUE(decode_report(page).has_value() ==
                (report_bytes(page) <= page.size() && uint8_t(page[4]) < 7));
  }
}

TEST(NvmeKeys, KeepTheirOwnerUnderEveryRecord) {
  for (uint64_t node = 1; node <= nodes_max; ++node)
    for (const Writes writes : {Writes::of_holder, Writes::none, Writes::unknown}) {
      const auto own = ReservationKey::make(0xffff, 17, NodeId{node});
      const ReservationKey key = with_writes(with_writes(own, Writes::unknown), writes);
      EXPECT_EQ(writes_in_flight(key), writes);
      EXPECT_EQ(owner_key(key), own);
      EXPECT_EQ(key.counter(), 17u);
    }
}

}  // namespace
}  // namespace holdfast::nvme
