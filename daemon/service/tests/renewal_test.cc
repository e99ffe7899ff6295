// Tests certificate renewal with two nodes and one database, including absent nodes and failures.
#include <gtest/gtest.h>
#include <openssl/crypto.h>
#include <time.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>

#include "base/io/read_file.h"
#include "model/properties/fields.h"
#include "model/schema/initial_database.h"
#include "pki/sealed_box.h"
#include "service/certificates/ca_key.h"
#include "service/certificates/own_certificate.h"

namespace holdfast {
namespace {

constexpr char cluster_id[] = "3f0c1f6e-6a0e-4d8e-9b53-1f6a2f1f0a11";
const NodeId n1{1}, n2{2};
const NodeSet both(3);
constexpr int over = -1;  // a validity in days that makes renewal due

bool a_worker_runs() {
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    const auto name = read_file(thread.path() / "comm");
    if (name && (*name == "certificate\n" || *name == "authority\n")) return true;
  }
  return false;
}

struct Machine {
  NodeConfig config;
  pki::KeyPair in_use;
  std::string notice;
  std::unique_ptr<OwnCertificate> certificate;
  std::unique_ptr<CaKey> ca;
  bool signs = false;
};

struct Renewal : testing::Test {
  Renewal() {
    char made[] = "/tmp/holdfast-renewal-XXXXXX";
    directory = mkdtemp(made);
    ca = *pki::create_authority("demo", cluster_id, 10);
    core::InitialCluster first{cluster_id, "demo", 3, "n1", {"lan=192.0.2.1"}, 0, {}};
    EXPECT_TRUE(commit(core::initial_database(first)));
    EXPECT_TRUE(commit(core::Edit().set("nodes/2", core::node::Name, "n2").done()));
    for (const NodeId id : {n1, n2}) install(id);
  }
  ~Renewal() override {
    stop_both();
    std::filesystem::remove_all(directory);
  }

  Status commit(const core::Transaction& change) {
    RETURN_IF_ERROR(tree.check(change));
    tree.apply(change, Sequence{++sequence});
    return {};
  }
  Machine& at(NodeId id) { return machines[id.value - 1]; }
  std::string file(NodeId id, const char* name) { return at(id).config.tls_dir + "/" + name; }
  void write(NodeId id, const char* name, const std::string& text) { std::ofstream(file(id, name)) << text; }

  void install(NodeId id) {
    NodeConfig& config = at(id).config;
    config.node = id;
    config.node_name = "n" + std::to_string(id.value);
    config.cluster_id = cluster_id;
    config.tls_dir = directory + "/" + config.node_name;
    std::filesystem::create_directory(config.tls_dir);
    const auto own = *pki::issue_node(ca, config.node_name, id, cluster_id, over);
    write(id, "authority.pem", ca.certificate_pem);
    write(id, "node.pem", own.certificate_pem);
    write(id, "node.key", own.private_key_pem);
    write(id, "checkpoint.key", box_key);
    if (id == n1) write(id, "authority.key", ca.private_key_pem);
    (void)commit(core::Edit()
                     .set("nodes/" + std::to_string(id.value), core::node::Fingerprint,
                          pki::fingerprint(own.certificate_pem))
                     .done());
  }

  void start(NodeId id) {
    Machine& machine = at(id);
    const Propose propose = [this](const core::Transaction& change, const std::string&, const auto& done) {
      done(commit(change));
    };
    machine.certificate = std::make_unique<OwnCertificate>(
        io, machine.config, *pki::load_credentials(machine.config.tls_dir),
        OwnCertificate::Callbacks{propose,
                                  [&machine](const pki::KeyPair& own) -> Status {
                                    machine.in_use = own;
                                    return {};
                                  },
                                  [&machine](const std::string& trouble) { machine.notice = trouble; }});
    machine.ca = std::make_unique<CaKey>(
        io, machine.config.tls_dir, ca.certificate_pem, id,
        CaKey::Callbacks{propose,
                         [this](NodeId to, const std::string& sealed) {
                           if (at(to).ca && CaKey::is_for(sealed)) at(to).ca->take(sealed);
                         },
                         [&machine](const auto& key) { machine.signs = key.has_value(); }});
  }

  // A worker finishes its queue after its owner is destroyed, and may still write to the node's directory.
  void stop_both() {
    for (auto& machine : machines) machine = {};
    EXPECT_TRUE(run_until([] { return !a_worker_runs(); }));
  }

  // Polls the members until `done` returns true.
  bool run_until(const std::function<bool()>& done, NodeSet members = both) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (!done()) {
      if (std::chrono::steady_clock::now() > end) return false;
      for (const NodeId id : members) {
        if (!at(id).certificate) continue;
        at(id).ca->poll(tree, members, now);
        at(id).certificate->poll(tree, members, now, time(nullptr));
      }
      now = now + Duration::milliseconds(100);
      io.restart();
      io.run_for(std::chrono::milliseconds(2));
    }
    return true;
  }
  bool is_settled(NodeId id) {
    const auto& key = tree.key("nodes/" + std::to_string(id.value));
    return key.get(core::node::Certificate).empty() && key.get(core::node::CertificateRequest).empty();
  }
  bool is_renewed(NodeId id) { return !at(id).in_use.certificate_pem.empty() && is_settled(id); }

  std::string directory;
  const std::string box_key = pki::make_box_key();
  pki::KeyPair ca;
  asio::io_context io;
  core::Tree tree;
  uint64_t sequence = 0;
  Instant now{1};
  Machine machines[2];
};

TEST(ExitDeathTest, OpensslStaysUsableDuringExit) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a fresh process
  const auto use_and_exit = [] {
    // Registered first, so it runs after whatever OpenSSL registers.
    if (std::atexit([] { _exit(OPENSSL_init_crypto(0, nullptr) == 1 ? 0 : 1); }) != 0) _exit(2);
    std::exit(pki::create_authority("demo", cluster_id, 1) ? 3 : 4);
  };
  EXPECT_EXIT(use_and_exit(), testing::ExitedWithCode(0), "");
}

TEST_F(Renewal, EachNodeGetsItsNextCertificateAndKeepsIt) {
  const auto before = *pki::load_credentials(at(n2).config.tls_dir);
  start(n1);
  start(n2);
  ASSERT_TRUE(run_until([&] { return is_renewed(n1) && is_renewed(n2); }));

  const auto after = pki::load_credentials(at(n2).config.tls_dir);
  ASSERT_TRUE(after) << after.error().text();
  EXPECT_TRUE(pki::check_credentials(*after, at(n2).config.tls_dir));
  EXPECT_EQ(after->own.certificate_pem, at(n2).in_use.certificate_pem);
  EXPECT_EQ(*read_file(file(n2, "node.pem")), after->own.certificate_pem);
  EXPECT_NE(after->own.private_key_pem.substr(0, 200), before.own.private_key_pem.substr(0, 200));
  const auto identity = pki::read_identity(after->own.certificate_pem);
  EXPECT_EQ(identity->node, n2);
  EXPECT_NEAR(static_cast<double>(identity->not_after_unix - time(nullptr)), 825 * 86400.0, 60.0);
  EXPECT_EQ(at(n2).certificate->expires_unix(), identity->not_after_unix);
  // The database records both fingerprints, so that an eviction revokes both.
  EXPECT_EQ(tree.get("nodes/2", core::node::Fingerprint), identity->fingerprint);
  EXPECT_EQ(tree.get("nodes/2", core::node::FormerFingerprints),
            std::vector{pki::fingerprint(before.own.certificate_pem)});

  // Nothing is left to do.
  ASSERT_TRUE(run_until([&] { return tree.get("nodes/2", core::node::HasAuthorityKey); }));
  const uint64_t quiet = sequence;
  run_until([&, left = 50]() mutable { return --left == 0; });
  EXPECT_EQ(sequence, quiet);
}

TEST_F(Renewal, UsesTheConfiguredCertificateLifetime) {
  ASSERT_TRUE(commit(core::Edit().set("cluster", core::cluster::CertificateLife, uint64_t{1}).done()));
  start(n1);
  ASSERT_TRUE(run_until([&] { return is_renewed(n1); }));
  const auto lifetime = pki::validity_of(at(n1).in_use.certificate_pem);
  EXPECT_EQ(lifetime->expires_unix - lifetime->issued_unix, 60);
}

TEST_F(Renewal, ASecondNodeKeepsTheKeySealedAndSignsWithIt) {
  start(n1);
  start(n2);
  ASSERT_TRUE(run_until([&] { return tree.get("nodes/2", core::node::HasAuthorityKey); }));
  EXPECT_TRUE(at(n2).signs);
  const std::string kept = *read_file(file(n2, "authority.key"));
  EXPECT_TRUE(pki::is_box(kept));
  EXPECT_EQ(*pki::BoxKeys::parse(box_key)->open(kept), ca.private_key_pem);
  EXPECT_EQ(*read_file(file(n1, "authority.key")), ca.private_key_pem);

  ASSERT_TRUE(run_until([&] { return is_renewed(n1) && is_renewed(n2); }));
  stop_both();
  install(n2);
  write(n2, "authority.key", kept);
  start(n2);
  EXPECT_TRUE(run_until([&] { return is_renewed(n2); }, NodeSet::of(n2))) << "the first node is gone";
}

TEST_F(Renewal, ResealsTheCopyWhenTheCheckpointKeyChanges) {
  const std::string next = pki::make_box_key();
  write(n2, "authority.key", *pki::BoxKeys::parse(box_key)->seal(ca.private_key_pem));
  write(n2, "checkpoint.key", next + box_key);
  start(n2);
  ASSERT_TRUE(run_until([&] { return at(n2).signs; }));
  EXPECT_TRUE(pki::BoxKeys::parse(next)->open(*read_file(file(n2, "authority.key"))));
}

TEST_F(Renewal, RejectsInvalidCaKeys) {
  start(n2);
  const std::string others = pki::create_authority("demo", cluster_id, 1)->private_key_pem;
  for (const std::string& bad : {std::string("garbage"), others, *pki::BoxKeys::parse(box_key)->seal(others)})
    at(n2).ca->take(bad);
  // The worker runs tasks in order, so the invalid keys are handled first.
  at(n2).ca->take(*pki::BoxKeys::parse(box_key)->seal(ca.private_key_pem));
  ASSERT_TRUE(run_until([&] { return at(n2).signs; }));
  EXPECT_EQ(*pki::BoxKeys::parse(box_key)->open(*read_file(file(n2, "authority.key"))), ca.private_key_pem);
}

TEST_F(Renewal, AFileThatCannotBeWrittenLeavesTheOldOneInUse) {
  const std::string before = *read_file(file(n2, "node.key"));
  std::filesystem::create_directories(file(n2, "node.key.holdfast-new") + "/in the way");
  start(n1);
  start(n2);
  ASSERT_TRUE(run_until([&] { return !tree.get("nodes/2", core::node::Certificate).empty(); }));
  run_until([&, left = 100]() mutable { return --left == 0; });
  EXPECT_EQ(*read_file(file(n2, "node.key")), before);
  EXPECT_TRUE(at(n2).in_use.certificate_pem.empty());
  const std::string issued = tree.get("nodes/2", core::node::Certificate);
  std::filesystem::remove_all(file(n2, "node.key.holdfast-new"));
  ASSERT_TRUE(run_until([&] { return is_renewed(n2); }));
  EXPECT_EQ(at(n2).in_use.certificate_pem, issued) << "the request must not be signed twice";
}

TEST_F(Renewal, ANodeThatLostItsKeyMeanwhileAsksAgain) {
  ASSERT_TRUE(commit(core::Edit()
                         .set("nodes/2", core::node::Certificate,
                              pki::issue_node(ca, "n2", n2, cluster_id, 1)->certificate_pem)
                         .set("nodes/1", core::node::CertificateRequest, "garbage")
                         .done()));
  start(n1);
  start(n2);
  EXPECT_TRUE(run_until([&] { return is_renewed(n1) && is_renewed(n2); }));
}

TEST_F(Renewal, NothingIsWrittenWhileAnEarlierReleaseMayBeThere) {
  ASSERT_TRUE(commit(core::Edit().set("cluster", core::cluster::FunctionalLevel, uint64_t{2}).done()));
  start(n1);
  start(n2);
  const uint64_t before = sequence;
  ASSERT_TRUE(run_until([&] { return at(n1).signs; }));
  run_until([&, left = 50]() mutable { return --left == 0; });
  EXPECT_EQ(sequence, before);
  EXPECT_NE(why_not_renewed(tree, both).find("holdfast cluster upgrade"), std::string::npos);
}

TEST_F(Renewal, WarnsBeforeAnUnrenewedCertificateExpires) {
  install(n2);
  const auto own = *pki::issue_node(ca, "n2", n2, cluster_id, 20);
  write(n2, "node.pem", own.certificate_pem);
  write(n2, "node.key", own.private_key_pem);
  start(n2);
  const int64_t today = time(nullptr);
  const auto warning_after = [&](int64_t days) {
    now = now + Duration::seconds(60);
    at(n2).certificate->poll(tree, NodeSet::of(n2), now, today + days * 86400);
    return at(n2).notice;
  };
  warning_after(0);
  EXPECT_EQ(warning_after(16), "");
  EXPECT_NE(warning_after(17).find("no node has the CA key"), std::string::npos) << at(n2).notice;
  start(n1);
  ASSERT_TRUE(run_until([&] { return tree.get("nodes/1", core::node::HasAuthorityKey); }));
  const auto later = [&] {
    at(n2).certificate->poll(tree, both, now, today + 17 * 86400);
    return !at(n2).in_use.certificate_pem.empty();
  };
  ASSERT_TRUE(run_until(later, NodeSet::of(n1)));
  EXPECT_EQ(warning_after(18), "");
}

TEST_F(Renewal, TheReasonSaysWhatToDo) {
  EXPECT_NE(why_not_renewed(tree, both).find("Restore authority.key"), std::string::npos);
  ASSERT_TRUE(commit(core::Edit().set("nodes/1", core::node::HasAuthorityKey, true).done()));
  EXPECT_NE(why_not_renewed(tree, NodeSet::of(n2)).find("Start node 'n1'"), std::string::npos);
  EXPECT_NE(why_not_renewed(tree, both).find("journalctl"), std::string::npos);
}

}  // namespace
}  // namespace holdfast
