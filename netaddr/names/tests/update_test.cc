// Tests updates of a real DNS server (BIND) in private network and mount namespaces.
#include "netaddr/names/update.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/time/clock.h"
#include "netaddr/names/records.h"

namespace holdfast::names {
namespace {

constexpr Duration limit = Duration::seconds(10);

// /etc/resolv.conf lists the DNS server 10.0.0.2, and 10.0.0.1, which never answers.
class NameServer : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0 || access("/usr/sbin/named", X_OK) != 0) GTEST_SKIP() << "needs root and bind9";
    ASSERT_EQ(unshare(CLONE_NEWNET | CLONE_NEWNS), 0);
    mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr);
    ASSERT_EQ(system("ip link set lo up && ip addr add 10.0.0.1/32 dev lo && ip addr add 10.0.0.2/32 dev lo"),
              0);
    char name[] = "/tmp/holdfast-named-XXXXXX";
    folder_ = mkdtemp(name);
    std::ofstream(folder_ + "/resolv.conf") << "nameserver 10.0.0.1\nnameserver 10.0.0.2\n";
    ASSERT_EQ(mount((folder_ + "/resolv.conf").c_str(), "/etc/resolv.conf", nullptr, MS_BIND, nullptr), 0);
    std::ofstream(folder_ + "/zone") << "$TTL 60\n@ SOA ns.cluster.test. root.cluster.test. 1 60 60 60 60\n"
                                        "@ NS ns.cluster.test.\nns A 10.0.0.2\nalias CNAME ns\n";
    std::ofstream(folder_ + "/named.conf")
        << "options { directory \"" << folder_
        << "\"; listen-on { 10.0.0.2; }; listen-on-v6 { none; }; "
           "recursion no; dnssec-validation no; pid-file none; "
           "session-keyfile none; "
        << options() << " };\ncontrols { };\n"
        << "zone \"cluster.test\" { type master; file \"" << folder_ << "/zone\"; " << who_may() << " };\n";
    begin_silence();
    begin_named();
  }
  virtual std::string options() { return ""; }
  virtual std::string who_may() { return "allow-update { any; };"; }
  void TearDown() override {
    if (named_ > 0) {
      kill(named_, SIGKILL);
      waitpid(named_, nullptr, 0);
    }
    if (silent_ >= 0) close(silent_);
    if (!folder_.empty()) {
      umount2("/etc/resolv.conf", MNT_DETACH);
      std::filesystem::remove_all(folder_);
    }
  }
  void begin_silence() {
    silent_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(53);
    inet_pton(AF_INET, "10.0.0.1", &at.sin_addr);
    ASSERT_EQ(bind(silent_, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  }
  void begin_named() {
    named_ = fork();
    if (named_ == 0) {
      execl("/usr/sbin/named", "named", "-f", "-c", (folder_ + "/named.conf").c_str(), nullptr);
      _exit(1);
    }
    const Instant until = uptime_now() + limit;
    while (!ask("ns", {"10.0.0.2"}) && uptime_now() < until) usleep(50000);
  }
  static Records records(const std::string& name, const std::vector<const char*>& addresses) {
    Records out{name + ".cluster.test", {}, 60, "10.0.0.2", "cluster.test", false};
    for (const char* address : addresses) out.addresses.push_back(*netaddr::Address::parse(address));
    return out;
  }
  Status ask(const std::string& name, const std::vector<const char*>& addresses) const {
    return tell_server(forward_question(records(name, addresses)), key_file_, limit, name);
  }
  static Status update(const std::string& script) { return tell_server(script, "", limit, "db"); }

  std::string folder_;
  std::string key_file_;  // for questions
  int silent_ = -1;
  pid_t named_ = 0;
};

TEST_F(NameServer, IsFoundBehindOneThatIsDead) {
  Records all = records("db", {"192.0.2.7"});
  all.server = all.zone = "";
  const Status told = update(forward_update(all));
  EXPECT_TRUE(told) << told.error().text();
  EXPECT_TRUE(ask("db", {"192.0.2.7"}));
}

TEST_F(NameServer, TellsOfRecordsThatAreNotOurs) {
  ASSERT_TRUE(update(forward_update(records("db", {"192.0.2.7"}))));
  EXPECT_TRUE(ask("db", {"192.0.2.7"}));
  const std::string add = "server 10.0.0.2\nupdate add db.cluster.test. 60 ";
  ASSERT_TRUE(update(add + "AAAA 2001:db8::9\nsend\n"));
  EXPECT_FALSE(ask("db", {"192.0.2.7"})) << "clients would take that";
  ASSERT_TRUE(update(forward_update(records("db", {"2001:db8::7"}))));
  EXPECT_TRUE(ask("db", {"2001:db8::7"}));
  ASSERT_TRUE(update(add + "A 192.0.2.9\nsend\n"));
  EXPECT_FALSE(ask("db", {"2001:db8::7"}));

  const Status refused = update(forward_update(records("alias", {"192.0.2.7"})));
  ASSERT_FALSE(refused) << "the server would ignore the address";
  EXPECT_NE(refused.error().text().find("CNAME"), std::string::npos) << refused.error().text();
}

// Accepts Kerberos principals, as a domain controller does.
class SecureNameServer : public NameServer {
 protected:
  void SetUp() override {
    if (access("/usr/sbin/krb5kdc", X_OK) != 0 || access("/usr/sbin/kadmin.local", X_OK) != 0)
      GTEST_SKIP() << "needs krb5-kdc and krb5-admin-server";
    NameServer::SetUp();
  }
  void TearDown() override {
    if (kerberos_ > 0) {
      kill(kerberos_, SIGKILL);
      waitpid(kerberos_, nullptr, 0);
    }
    NameServer::TearDown();
  }
  std::string options() override {
    begin_kerberos();
    return "tkey-gssapi-keytab \"" + folder_ + "/server.keytab\";";
  }
  std::string who_may() override { return "update-policy { grant \"holdfast@CLUSTER.TEST\" zonesub ANY; };"; }
  void begin_kerberos() {
    std::ofstream(folder_ + "/krb5.conf")
        << "[libdefaults]\ndefault_realm = CLUSTER.TEST\nrdns = false\ndns_lookup_kdc = false\n"
           "[realms]\nCLUSTER.TEST = {\n kdc = 10.0.0.2\n}\n";
    std::ofstream(folder_ + "/kdc.conf") << "[realms]\nCLUSTER.TEST = {\n database_name = " << folder_
                                         << "/principal\n key_stash_file = " << folder_ << "/stash\n}\n";
    setenv("KRB5_CONFIG", (folder_ + "/krb5.conf").c_str(), 1);
    setenv("KRB5_KDC_PROFILE", (folder_ + "/kdc.conf").c_str(), 1);
    std::string make = "(kdb5_util create -s -P secret";
    for (const auto& [who, file] :
         {std::pair{"DNS/ns.cluster.test", "server"}, std::pair{"holdfast", "client"}})
      make += std::string(" && kadmin.local addprinc -randkey ") + who + " && kadmin.local ktadd -k " +
              folder_ + "/" + file + ".keytab " + who;
    EXPECT_EQ(system((make + ") >" + folder_ + "/kerberos.log 2>&1").c_str()), 0);
    key_file_ = folder_ + "/client.keytab";
    kerberos_ = fork();
    if (kerberos_ == 0) {
      execl("/usr/sbin/krb5kdc", "krb5kdc", "-n", nullptr);
      _exit(1);
    }
  }
  pid_t kerberos_ = 0;
};

TEST_F(SecureNameServer, TakesUpdatesThatAreSignedWithAKeytab) {
  const std::string script = forward_update(records("db", {"192.0.2.7"}));
  EXPECT_FALSE(update(script)) << "it is not signed";
  const Status told = tell_server(script, key_file_, limit, "db");
  EXPECT_TRUE(told) << told.error().text();
  EXPECT_TRUE(ask("db", {"192.0.2.7"}));
}

TEST(Update, SaysWhatToInstall) {
  char name[] = "/tmp/holdfast-path-XXXXXX";
  const std::string folder = mkdtemp(name), path = getenv("PATH");
  std::filesystem::create_symlink("/usr/bin/env", folder + "/env");
  setenv("PATH", folder.c_str(), 1);
  const Status told = tell_server("send\n", "", limit, "db");
  setenv("PATH", path.c_str(), 1);
  std::filesystem::remove_all(folder);
  ASSERT_FALSE(told);
  EXPECT_EQ(told.error().code, ErrorCode::not_found);
  EXPECT_NE(told.error().text().find("bind9-dnsutils"), std::string::npos) << told.error().text();
}

}  // namespace
}  // namespace holdfast::names
