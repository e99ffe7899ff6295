// Logins with named fields, and mutual CHAP against tgtd.
#include "base/disk_identity.h"
#include "iscsi/tests/conformance_fixture.h"

namespace holdfast::scsi {
namespace {

Status log_in(const TgtdTarget& target, const std::string& login) {
  const std::string url = fmt::format("iscsi://{}@{}", login, without_login(target.url()));
  return make_test_lun(attach(url, 1))->open(soon);
}

TEST(MutualChapTest, BothSidesMustKnowTheirSecret) {
  if (external_lun() != nullptr) GTEST_SKIP() << "needs a target of its own";
  TgtdTarget::Options options;
  options.user = "node";
  options.password = "in/bound, 100%@";
  options.target_user = "array";
  options.target_password = "out/bound=secret";
  const TgtdTarget target(options);
  const std::string own = "user=node,password=in/bound%2C%20100%25@";
  EXPECT_OK(log_in(target, own));
  EXPECT_OK(log_in(target, own + ",target_user=array,target_password=out/bound=secret"));
  for (const char* wrong : {",target_user=array,target_password=bound-to-fail",
                            ",target_user=other,target_password=out/bound=secret"}) {
    const Status refused = log_in(target, own + wrong);
    EXPECT_FAILS(ErrorCode::permission, refused);
    EXPECT_EQ(refused.error().text().find("bound"), std::string::npos) << refused.error().text();
  }
}

TEST(MutualChapTest, ATargetWithoutASecretIsRefused) {
  if (external_lun() != nullptr) GTEST_SKIP() << "needs a target of its own";
  const std::string login =
      "user=node,password=inbound-secret,target_user=array,target_password=outbound-secret";
  TgtdTarget::Options one_way;
  one_way.user = "node";
  one_way.password = "inbound-secret";
  EXPECT_FAILS(ErrorCode::permission, log_in(TgtdTarget(one_way), login));
  EXPECT_FAILS(ErrorCode::permission, log_in(TgtdTarget(), login));
}

TEST(NamedLoginTest, ErrorsAndNamesOmitTheSecret) {
  for (const std::string& login : std::vector<std::string>{
           "user=u,password=s3cret,target_user=t", "user=u,password=s3cret%zz", "user=u,password=s3cret%",
           "user=u,password=s3cret%00", "user=u,password=a/,s3cret", "user=u,password=s3cret,password=s3cret",
           "user=,password=s3cret", "password=a/s3cret,user=u",
           "user=u,password=s3cret" + std::string(255, 'x')}) {
    const std::string url = "iscsi://" + login + "@192.0.2.1/iqn.x:y/1";
    const auto parsed = Attachment::parse(url);
    EXPECT_FAILS(ErrorCode::invalid_argument, parsed);
    EXPECT_EQ(parsed.error().text().find("s3cret"), std::string::npos);
    EXPECT_EQ(shown_device(url), "iscsi://***@192.0.2.1/iqn.x:y/1");
  }
  EXPECT_EQ(shown_device("iscsi://u%s3cret/192.0.2.1/iqn.x:y/1"), "iscsi://***");
  EXPECT_EQ(shown_device("iscsi:/u%s3cret@192.0.2.1/iqn.x:y/1"), "***@192.0.2.1/iqn.x:y/1");
  EXPECT_EQ(shown_device("iscsi://192.0.2.1/iqn.x:y@z/1"), "iscsi://192.0.2.1/iqn.x:y@z/1");
}

TEST(NamedLoginTest, APlainSecretIsNotDecoded) {
  EXPECT_EQ(Attachment::parse("iscsi://u%a%2F,password=b@192.0.2.1/iqn.x:y/1")->password, "a%2F,password=b");
}

}  // namespace
}  // namespace holdfast::scsi
