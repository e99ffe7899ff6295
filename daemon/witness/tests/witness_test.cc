// The rules of a witness, without sockets. tests/cluster/test_witness_program.py runs the program.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <csignal>

#include "base/io/file_io.h"
#include "witness/client/names.h"
#include "witness/server/clusters.h"

namespace holdfast::witness {
namespace {

using enum ErrorCode;

struct TestCa {
  std::string id = pki::random_uuid();
  pki::KeyPair pair = pki::create_authority("test", id, 1).value();
  pki::KeyPair node() const { return pki::issue_node(pair, "n1", NodeId{1}, id, 1).value(); }
};

class WitnessTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(directory_.data()), nullptr);
    restart();
    ASSERT_EQ(join(ca_, token()), ok);
  }
  void TearDown() override { EXPECT_TRUE(remove_tree(directory_)); }

  void restart() {
    clusters_.emplace(
        Clusters::Options{directory_, "fingerprint", [] { return witness_port; }, [](const auto&) {}});
    ASSERT_TRUE(clusters_->load());
  }
  ErrorCode send(Session& session, const Request& request) {
    reply_ = clusters_->handle(session, request, now_);
    return static_cast<ErrorCode>(reply_.error());
  }
  ErrorCode send(Session& session, Request::Kind kind, uint64_t key = 0, uint64_t other = 0) {
    Request request = request_of(kind);
    request.set_key(key);
    request.set_other_key(other);
    return send(session, request);
  }
  Session connect(const TestCa& ca) {
    return {.id = ++sessions_, .certificate_pem = ca.node().certificate_pem};
  }
  Session open(const TestCa& ca, uint64_t key) {
    Session session = connect(ca);
    EXPECT_EQ(send(session, Request::OPEN), ok);
    EXPECT_EQ(send(session, Request::REGISTER, 0, key), ok);
    return session;
  }
  // Has the reservation with key 1, and has written 'a'.
  Session holder() {
    Session session = open(ca_, 1);
    EXPECT_EQ(send(session, Request::RESERVE, 1), ok);
    EXPECT_EQ(write(session, 'a'), ok);
    return session;
  }
  std::string token() {
    Session local{.id = ++sessions_, .is_local = true};
    EXPECT_EQ(send(local, Request::TOKEN), ok);
    return reply_.secret();
  }
  ErrorCode join(const TestCa& ca, const std::string& secret) {
    Request request = request_of(Request::JOIN);
    request.set_secret(secret);
    request.mutable_cluster()->set_name("test");
    request.mutable_cluster()->mutable_trust()->set_authority_pem(ca.pair.certificate_pem);
    Session session = connect(ca);
    return send(session, request);
  }
  ErrorCode set_trust(Session& session, uint64_t sequence, const std::string& ca_pem,
                      const Session* revoked = nullptr) {
    Request request = request_of(Request::SET_TRUST);
    Trust& trust = *request.mutable_cluster()->mutable_trust();
    trust.set_sequence(sequence);
    trust.set_authority_pem(ca_pem);
    if (revoked != nullptr) trust.add_revoked(pki::fingerprint(revoked->certificate_pem));
    return send(session, request);
  }
  ErrorCode write(Session& session, char fill, uint64_t offset = 0) {
    Request request = request_of(Request::WRITE);
    request.set_offset_bytes(offset);
    request.set_data(std::string(4096, fill));
    return send(session, request);
  }
  char first_byte(const TestCa& ca) {
    Session session = open(ca, 0);
    Request request = request_of(Request::READ);
    request.set_size_bytes(4096);
    EXPECT_EQ(send(session, request), ok);
    return reply_.data().at(0);
  }
  std::string path(const char* name) const { return directory_ + "/" + ca_.id + "/" + name; }

  std::string directory_ = testing::TempDir() + "witness-XXXXXX";
  const TestCa ca_{};
  std::optional<Clusters> clusters_;
  Reply reply_;
  Instant now_{1};
  uint64_t sessions_ = 0;
};

TEST_F(WitnessTest, OnlyTheSessionWithTheReservationWrites) {
  Session same_key = open(ca_, 1);
  EXPECT_EQ(write(same_key, 'x'), conflict);
  Session first = holder();
  EXPECT_EQ(send(same_key, Request::RESERVE, 1), conflict);
  EXPECT_EQ(write(same_key, 'x'), conflict);
  EXPECT_EQ(send(first, Request::REGISTER, 1, 0), ok);
  EXPECT_EQ(write(first, 'x'), conflict);
  EXPECT_EQ(first_byte(ca_), 'a');
}

TEST_F(WitnessTest, APreemptIsACompareAndSet) {
  Session first = holder(), second = open(ca_, 2), third = open(ca_, 3);
  EXPECT_EQ(send(second, Request::PREEMPT, 2, 1), ok);
  EXPECT_EQ(send(third, Request::PREEMPT, 3, 1), conflict);
  EXPECT_EQ(send(first, Request::PREEMPT, 1, 2), conflict);
  EXPECT_EQ(write(first, 'x'), conflict);
  EXPECT_EQ(write(second, 'b'), ok);
}

TEST_F(WitnessTest, TheKeyAndTheDataSurviveARestart) {
  Session first = holder();
  EXPECT_EQ(send(first, Request::REGISTER, 1, 5), ok);
  restart();
  Session again = open(ca_, 5);
  EXPECT_EQ(reply_.holder(), 5U);
  EXPECT_EQ(write(again, 'x'), conflict);
  EXPECT_EQ(first_byte(ca_), 'a');
  EXPECT_EQ(send(again, Request::PREEMPT, 5, 5), ok);
  EXPECT_EQ(write(again, 'b'), ok);
}

TEST_F(WitnessTest, NoWriteReachesTheStoredKey) {
  Session session = holder();
  EXPECT_EQ(write(session, 'b', data_bytes - 4096), ok);
  for (const uint64_t offset : {data_bytes, uint64_t{1}, -uint64_t{4096}})
    EXPECT_EQ(write(session, 'x', offset), invalid_argument);
}

TEST_F(WitnessTest, ASparseReadOmitsTheZerosAtTheEndOfEachBlock) {
  Session session = holder();
  Request request = request_of(Request::WRITE);
  request.set_offset_bytes(block_bytes);
  request.set_data(std::string("\0b\0c", 4).append(block_bytes - 4, '\0'));
  ASSERT_EQ(send(session, request), ok);
  request = request_of(Request::READ);
  request.set_size_bytes(3 * block_bytes);
  ASSERT_EQ(send(session, request), ok);
  const std::string whole = reply_.data();
  ASSERT_EQ(whole.size(), 3 * block_bytes);
  request.set_kind(Request::READ_SPARSE);
  ASSERT_EQ(send(session, request), ok);
  EXPECT_EQ(reply_.data().size(), block_bytes + 4);
  ASSERT_TRUE(restore_zeros(&reply_));
  EXPECT_EQ(reply_.data(), whole);
}

TEST(WitnessReply, BlockLengthsMustMatchTheData) {
  const auto restores = [](size_t bytes, const std::vector<uint32_t>& lengths) {
    Reply reply;
    reply.set_data(std::string(bytes, 'a'));
    reply.mutable_block_lengths()->Assign(lengths.begin(), lengths.end());
    return restore_zeros(&reply).has_value();
  };
  EXPECT_TRUE(restores(3, {1, 0, 2}));
  EXPECT_FALSE(restores(3, {1, 1}));
  EXPECT_FALSE(restores(3, {2, 2}));
  EXPECT_FALSE(restores(block_bytes + 1, {block_bytes + 1}));
  EXPECT_FALSE(restores(0, std::vector<uint32_t>(transfer_bytes_max / block_bytes + 1)));
}

TEST_F(WitnessTest, ARemovedOrTruncatedFileIsBlank) {
  for (const bool remove : {true, false}) {
    Session session = holder();
    ASSERT_EQ(remove ? unlink(path("data").c_str()) : truncate(path("data").c_str(), 8192), 0);
    EXPECT_EQ(write(session, 'x'), connection_lost);
    EXPECT_EQ(first_byte(ca_), 0);
    EXPECT_EQ(write(session, 'x'), connection_lost);
  }
}

TEST_F(WitnessTest, APreemptThatCannotBeStoredFails) {
  Session first = holder(), second = open(ca_, 2);
  rlimit before{};
  getrlimit(RLIMIT_FSIZE, &before);
  const rlimit limited{data_bytes, before.rlim_max};
  signal(SIGXFSZ, SIG_IGN);
  setrlimit(RLIMIT_FSIZE, &limited);
  EXPECT_EQ(send(second, Request::PREEMPT, 2, 1), connection_lost);
  setrlimit(RLIMIT_FSIZE, &before);
  EXPECT_EQ(write(first, 'x'), connection_lost);
  EXPECT_EQ(first_byte(ca_), 'a');
  EXPECT_EQ(reply_.holder(), 1U);
}

TEST_F(WitnessTest, ATokenAdmitsOneClusterForALimitedTime) {
  const std::string first = token(), second = token();
  const TestCa other;
  EXPECT_EQ(join(other, ""), permission);
  EXPECT_EQ(join(other, first), ok);
  EXPECT_EQ(join(other, first), ok);
  EXPECT_EQ(join({}, first), permission);
  now_ = now_ + token_lifetime * 2;
  EXPECT_EQ(join({}, second), permission);
  for (size_t count = 2; count < clusters_max; ++count) ASSERT_EQ(join({}, token()), ok);
  EXPECT_EQ(join({}, token()), full);
}

TEST_F(WitnessTest, ClustersAreKeptApart) {
  Session own = holder();
  const TestCa other, same_id{ca_.id};
  ASSERT_EQ(join(other, token()), ok);
  EXPECT_EQ(first_byte(other), 0);
  Session session = connect(same_id);
  EXPECT_EQ(send(session, Request::OPEN), permission);
  EXPECT_EQ(join(same_id, token()), already_exists);
  EXPECT_EQ(join({"a/b"}, token()), invalid_argument);

  session = open(other, 0);
  for (const auto kind : {Request::TOKEN, Request::LIST, Request::HOST})
    EXPECT_EQ(send(session, kind), unsupported);
  Request request = request_of(Request::REMOVE);
  request.mutable_cluster()->set_id(ca_.id);
  EXPECT_EQ(send(session, request), ok);
  EXPECT_EQ(send(session, Request::OPEN), not_found);
  EXPECT_EQ(write(own, 'b'), ok);

  ASSERT_TRUE(remove_file(path("record")));
  restart();
  EXPECT_EQ(join(same_id, token()), already_exists);
}

TEST_F(WitnessTest, ARevocationAppliesToOpenSessionsAndStays) {
  Session evicted = holder(), member = open(ca_, 2);
  ASSERT_EQ(set_trust(member, 9, ca_.pair.certificate_pem, &evicted), ok);
  ASSERT_EQ(set_trust(member, 8, ca_.pair.certificate_pem), ok);
  EXPECT_EQ(write(evicted, 'x'), permission);
  restart();
  Session again{.id = 1, .certificate_pem = evicted.certificate_pem};
  EXPECT_EQ(set_trust(again, 10, ca_.pair.certificate_pem), permission);
}

TEST_F(WitnessTest, TheCaIsReplacedInTwoSteps) {
  const TestCa next{ca_.id};
  Session old = holder();
  EXPECT_EQ(set_trust(old, 1, next.pair.certificate_pem), permission);
  ASSERT_EQ(set_trust(old, 1, next.pair.certificate_pem + ca_.pair.certificate_pem), ok);
  Session renewed = open(next, 2);
  EXPECT_EQ(write(old, 'b'), ok);
  ASSERT_EQ(set_trust(renewed, 2, next.pair.certificate_pem), ok);
  EXPECT_EQ(write(old, 'x'), permission);
}

TEST(WitnessEndorsement, IsValidForOneWitnessAndOneCa) {
  const TestCa ca;
  const auto endorsement = endorse(ca.node(), "one").value();
  EXPECT_EQ(endorser_of(endorsement, "one", ca.pair.certificate_pem).value().node_name, "n1");
  EXPECT_FALSE(endorser_of(endorsement, "two", ca.pair.certificate_pem));
  EXPECT_FALSE(endorser_of(endorsement, "one", TestCa{ca.id}.pair.certificate_pem));
  EXPECT_FALSE(endorser_of({}, "one", ca.pair.certificate_pem));
}

TEST(WitnessName, NeedsANumericAddressAPortAndAPin) {
  const auto name = [](const char* host) {
    return fmt::format("witness://{}/{}", host, std::string(32, 'a'));
  };
  for (const char* host : {"192.0.2.1:7422", "[2001:db8::1]:1"})
    EXPECT_EQ(Token::parse(Token{name(host), "secret"}.text()).value().device, name(host));
  for (const char* host : {"", "192.0.2.1", "192.0.2.1:0", "192.0.2.1:70000", "host:1", "2001:db8::1:1"})
    EXPECT_FALSE(OutsideName::parse(name(host))) << host;
  EXPECT_FALSE(OutsideName::parse("witness://192.0.2.1:7422/"));
}

}  // namespace
}  // namespace holdfast::witness
