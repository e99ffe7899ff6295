#include "netaddr/names/records.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/io/read_file.h"
#include "netaddr/names/hosts.h"
#include "netaddr/names/registration.h"

namespace holdfast::names {
namespace {

netaddr::Address ip(const char* text) {
  return *netaddr::Address::parse(text);
}

TEST(Records, HostNames) {
  for (const char* good : {"db.example.com", "a.b", "x-1.EXAMPLE.com"})
    EXPECT_TRUE(is_host_name(good)) << good;
  for (const char* bad : {"", "db", "db.", ".com", "a..b", "-a.b", "a-.b", "a b.c", "a_b.c", "a.b\nsend"})
    EXPECT_FALSE(is_host_name(bad)) << bad;
  EXPECT_FALSE(is_host_name(std::string(64, 'a') + ".b"));
}

TEST(Hosts, HaveTheNameOnceAndKeepTheRest) {
  Records records;
  records.name = "db.example.com";
  records.addresses = {ip("192.0.2.7"), ip("2001:db8::7")};
  const std::string before = "127.0.0.1 localhost\n# somebody's\n192.0.2.7 mine # holdfast: no\n";
  const std::string with = with_entries(before, "name", records);
  EXPECT_EQ(with, before +
                      "192.0.2.7 db.example.com db  # holdfast: name\n"
                      "2001:db8::7 db.example.com db  # holdfast: name\n");
  EXPECT_EQ(with_entries(with, "name", records), with);
  EXPECT_NE(with_entries(with, "other", records), with);
  records.addresses.clear();
  EXPECT_EQ(with_entries(with, "name", records), before);
  EXPECT_EQ(with_entries("no newline", "name", records), "no newline\n");
}

TEST(Hosts, AreCorrectedWhereNamesAreOutOfDate) {
  char path[] = "/tmp/holdfast-hosts-XXXXXX";
  const int fd = mkstemp(path);
  const std::string before =
      "127.0.0.1 localhost\n192.0.2.7 old.example.com old  # holdfast: renamed\n"
      "192.0.2.8 gone.example.com gone  # holdfast: gone\n192.0.2.9 kept.example.com kept  # holdfast: "
      "kept\n";
  ASSERT_EQ(write(fd, before.data(), before.size()), static_cast<ssize_t>(before.size()));
  close(fd);
  const auto now = [](const std::string& owner) -> std::optional<Records> {
    Records records;
    if (owner == "kept") return std::nullopt;
    if (owner == "renamed") records.name = "new.example.com", records.addresses = {ip("192.0.2.10")};
    return records;
  };
  ASSERT_TRUE(correct_hosts(path, now));
  EXPECT_EQ(*read_file(path),
            "127.0.0.1 localhost\n192.0.2.9 kept.example.com kept  # holdfast: kept\n"
            "192.0.2.10 new.example.com new  # holdfast: renamed\n");
  unlink(path);
}

TEST(Hosts, KeepTheirSelinuxLabel) {
  std::string path = "/tmp/holdfast-hosts-XXXXXX";
  close(mkstemp(path.data()));
  const std::string label = "system_u:object_r:net_conf_t:s0";
  if (setxattr(path.c_str(), "security.selinux", label.c_str(), label.size() + 1, 0) != 0) {
    unlink(path.c_str());
    GTEST_SKIP() << "needs root to set a label";
  }
  Records records;
  records.name = "db.example.com";
  records.addresses = {ip("192.0.2.10")};
  EXPECT_TRUE(put_into_hosts(path, "db", records));
  EXPECT_NE(read_file(path).value_or(""), "");
  std::string kept(100, 0);
  EXPECT_GT(getxattr(path.c_str(), "security.selinux", kept.data(), kept.size()), 0);
  EXPECT_STREQ(kept.c_str(), label.c_str());
  unlink(path.c_str());
}

TEST(Registration, ComesBackAsItWasPublished) {
  Registration what;
  what.records = {
      "db.example.com", {ip("192.0.2.7"), ip("2001:db8::7")}, 60, "192.0.2.1", "example.com", false};
  what.key_file = "/etc/a key=1", what.hosts_file = "/etc/hosts";
  EXPECT_EQ(Registration::from_published(what.to_published()), what);
  EXPECT_TRUE(
      Registration::from_published({"Name=db.example.com", "MonitorProcessId=7"}).records.addresses.empty());
}

TEST(Records, AWithdrawalTakesNothingElse) {
  const Records records{"db.example.com", {}, 60, "192.0.2.1", "example.com", true};
  EXPECT_EQ(forward_withdrawal(records, ip("192.0.2.7")),
            "server 192.0.2.1\nzone example.com.\nupdate delete db.example.com. A 192.0.2.7\nsend\n");
  EXPECT_EQ(reverse_withdrawal(records, ip("192.0.2.7")),
            "server 192.0.2.1\nupdate delete 7.2.0.192.in-addr.arpa. PTR db.example.com.\nsend\n");
}

TEST(Records, ReverseNames) {
  EXPECT_EQ(reverse_name(ip("192.0.2.7")), "7.2.0.192.in-addr.arpa");
  EXPECT_EQ(reverse_name(ip("2001:db8::7")),
            "7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa");
}

TEST(Records, AnUpdateReplacesWhatWasThere) {
  const Records records{
      "db.example.com", {ip("192.0.2.7"), ip("2001:db8::7")}, 60, "192.0.2.1", "example.com", true};
  EXPECT_EQ(forward_update(records),
            "server 192.0.2.1\n"
            "zone example.com.\n"
            "prereq nxrrset db.example.com. CNAME\n"
            "update delete db.example.com. A\n"
            "update delete db.example.com. AAAA\n"
            "update add db.example.com. 60 A 192.0.2.7\n"
            "update add db.example.com. 60 AAAA 2001:db8::7\n"
            "send\n");
  EXPECT_EQ(reverse_update(records, records.addresses[0]),
            "server 192.0.2.1\n"
            "update delete 7.2.0.192.in-addr.arpa. PTR\n"
            "update add 7.2.0.192.in-addr.arpa. 60 PTR db.example.com.\n"
            "send\n");
}

}  // namespace
}  // namespace holdfast::names
