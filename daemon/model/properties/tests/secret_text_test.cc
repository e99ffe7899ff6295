#include "model/properties/secret_text.h"

#include <gtest/gtest.h>

#include "model/properties/property.h"

namespace holdfast::core {
namespace {

TEST(SecretText, HidesLoginsTokensAndSecretValues) {
  const std::pair<const char*, const char*> cases[] = {
      {"disk 'iscsi://u%S3 C@h/t/0\r' fails", "disk 'iscsi://***@h/t/0\r' fails"},
      {"iscsi://user=u,password=S3C@h/t/0,iscsi://u%S3C@h/t/1", "iscsi://***@h/t/0,iscsi://***@h/t/1"},
      {"disk 'iscsi://u%S3C/h/t/0' fails", "disk 'iscsi://***' fails"},
      {"https://u:S3C@example.org/", "https://***@example.org/"},
      {"set FenceSecrets=n1:pass=S3C,n2:pass=S3C Description=x", "set FenceSecrets=*** Description=x"},
      {"parse 'Environment=A=S3C's S3C': no", "parse 'Environment=***': no"},
      {"DB_PASSWORD=\"S3C S3C\" port=1", "DB_PASSWORD=*** port=1"},
      {"join hfw1.abcdefghijklmnopqrstuvwxyz now", "join hfw1.*** now"}};
  for (const auto& [text, shown] : cases) {
    EXPECT_EQ(without_secrets_in(text), shown);
    EXPECT_EQ(without_secrets_in(shown), shown);
  }
}

TEST(SecretText, KeepsOrdinaryMessages) {
  for (const char* text : {"", "=", "password=", "Cannot create a token: 'x' is not an address",
                           "the token does not start with 'hfw1.'", "iscsi://[fe80::1%eth0]:3260/t/0",
                           "Environment=(only administrators see it)", "KeyFile=/etc/key"})
    EXPECT_EQ(without_secrets_in(text), text);
}

TEST(SecretText, ARefusedValueIsHiddenBeforeItIsShortened) {
  const std::string url = "iscsi://u%S3C@S3C" + std::string(200, 'x') + "@h/t/0";
  for (const auto& refused :
       {parse_property(Scope::resource, "physical-disk", "Device", {url + "\r", {}, false}),
        parse_property(Scope::resource, "physical-disk", "Device", {"", {url}, true}),
        parse_property(Scope::resource, "custom", "Password", {"S3C\r", {}, false})}) {
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().text().find("S3C"), std::string::npos) << refused.error().text();
  }
}

}  // namespace
}  // namespace holdfast::core
