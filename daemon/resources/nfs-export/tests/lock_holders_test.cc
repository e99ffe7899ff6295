#include "resources/nfs-export/lock_holders.h"

#include <gtest/gtest.h>

namespace holdfast::nfs {
namespace {

TEST(LockHolders, AddressesAreThoseThatClientsAreConnectedTo) {
  const std::string heading = "  sl  local_address rem_address   st tx_queue rx_queue\n";
  const std::string table = heading +
                            "   0: 09004D0A:0801 03004D0A:02C1 01 00000000:00000000\n"   // 10.77.0.9
                            "   1: 00000000:0801 00000000:0000 0A 00000000:00000000\n"   // listens
                            "   2: 08004D0A:0016 03004D0A:D1C2 01 00000000:00000000\n"   // another port
                            "   3: 0100007F:0801 0100007F:02C2 01 00000000:00000000\n";  // on every machine
  EXPECT_EQ(connected_addresses(table, {2049}), std::set<std::string>{"10.77.0.9"});
  const std::string table6 = heading +
                             "   0: B80D0120000000000000000009000000:0801 "
                             "B80D0120000000000000000003000000:02C1 01 00000000:00000000\n";
  EXPECT_EQ(connected_addresses(table6, {2049}), std::set<std::string>{"2001:db8::9"});
  EXPECT_EQ(connected_addresses("nonsense\n  0: xyz 1 01\n", {0, 2049}), std::set<std::string>{});
}

TEST(LockHolders, ReadsWhatItWroteAndNothingElse) {
  const LockHolders some{{{"192.0.2.5", "0100007f 000186b5 192.0.2.5 node1"}, {"pc.example", "x y"}},
                         {"10.77.0.9", "2001:db8::9"}};
  EXPECT_EQ(read_lock_holders(to_text(some)), some);
  EXPECT_EQ(read_lock_holders("client ../../etc/cron.d/x y\nclient .x y\nclient a\nclient b \x1b[2J\n"
                              "server -v\nserver\nnonsense\n"),
            LockHolders{});
}

}  // namespace
}  // namespace holdfast::nfs
