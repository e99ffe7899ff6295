#include "resources/nfs-export/v4_clients.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstdlib>

#include "base/io/file_io.h"
#include "resources/nfs-export/lock_holders.h"

namespace holdfast::nfs {
namespace {

TEST(V4Clients, ReplaceTheClientsOfTheEpochThatMayReclaim) {
  std::string directory = testing::TempDir() + "holdfast-nfsdcld-XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  const V4Clients moved = {{"4C696E7578", ""}, {"00FF", "AB"}};
  EXPECT_FALSE(write_v4_clients(directory, moved)) << "only nfsdcld creates the database";
  const auto run = [&](const char* sql) {
    sqlite3* database = nullptr;
    sqlite3_open((directory + "/main.sqlite").c_str(), &database);
    EXPECT_EQ(sqlite3_exec(database, sql, nullptr, nullptr, nullptr), SQLITE_OK);
    sqlite3_close(database);
  };
  run(R"(CREATE TABLE grace (current INTEGER, recovery INTEGER); INSERT INTO grace VALUES (10, 0);
         CREATE TABLE "rec-000000000000000a" (id BLOB PRIMARY KEY, princhash BLOB);
         INSERT INTO "rec-000000000000000a" VALUES (x'01', NULL))");
  ASSERT_TRUE(write_v4_clients(directory, moved));
  EXPECT_EQ(read_v4_clients(directory), moved);

  run(R"(UPDATE grace SET current = 11, recovery = 10;
         CREATE TABLE "rec-000000000000000b" (id BLOB PRIMARY KEY, princhash BLOB))");
  EXPECT_EQ(read_v4_clients(directory), moved) << "they have not reclaimed yet";
  ASSERT_TRUE(write_v4_clients(directory, {{"02", ""}}));
  EXPECT_EQ(read_v4_clients(directory), (V4Clients{{"02", ""}}));
  EXPECT_TRUE(remove_tree(directory));
}

TEST(V4Clients, InvalidLinesOfTheSharedFileAreSkipped) {
  LockHolders holders;
  holders.v4_clients = {{"4C69", ""}, {"00FF", "AB"}};
  holders.scope = "holdfast-1";
  EXPECT_EQ(read_lock_holders(to_text(holders) +
                              "v4-client 0'); 00\nv4-client ABC\nv4-client 00 zz\nv4-scope $(x)\n"),
            holders);
}

}  // namespace
}  // namespace holdfast::nfs
