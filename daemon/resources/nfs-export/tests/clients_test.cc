#include "resources/nfs-export/clients.h"
#include <gtest/gtest.h>

namespace holdfast::nfs {

TEST(NfsClients, OnlyHostNamesCanBeSkipped) {
  EXPECT_TRUE(is_host_name("old.example.test"));
  for (const char* client :
       {"*", "*.example.test", "192.0.2.1", "192.0.2.0/24", "[2001:db8::1]", "@staff", "pc[12]"})
    EXPECT_FALSE(is_host_name(client)) << client;
}

TEST(NfsClients, ASkippedHostMustNotGainRights) {
  const std::string table =
      "/srv/a\t192.0.2.0/24(rw,sync,secure,root_squash,no_all_squash,anonuid=65534,sec=sys,rw)\n"
      "/srv/b\t192.0.2.7(rw,no_root_squash)\n";
  for (const char* options : {"ro", "sync", "rw,all_squash", "rw,sec=krb5"})
    EXPECT_EQ(more_permissive_entry(table, "/srv/a/sub", options), "192.0.2.0/24:/srv/a") << options;
  EXPECT_EQ(more_permissive_entry(table, "/srv/a", "rw"), "");
  EXPECT_EQ(more_permissive_entry(table, "/srv/a", "rw,no_root_squash"), "");
  EXPECT_EQ(more_permissive_entry(table, "/srv/ab", "ro"), "");
  EXPECT_EQ(more_permissive_entry(table, "/srv/b", "ro"), "");
}

}  // namespace holdfast::nfs
