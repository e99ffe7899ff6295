#include "model/properties/secret_hints.h"

#include <gtest/gtest.h>

#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

TEST(SecretHints, AMessageLosesTheSecretsInsideParametersAndKeepsPaths) {
  Tree tree;
  Edit edit;
  edit.set(resource_path("a"), resource::Type, "ocf-agent");
  edit.set(parameters_path("a"), ocf_agent::Parameters,
           std::vector<std::string>{"connection=host=db password=Hunter22", "dbpass=Swordfish",
                                    "authfile=/etc/auth"});
  tree.apply(edit.done(), Sequence{1});
  EXPECT_EQ(without_secrets_of(tree, "a", "pgrep host=db password=Hunter22; Hunter22 Swordfish /etc/auth"),
            "pgrep ***; *** *** /etc/auth");
}

TEST(SecretHints, FindsASecretInAnOption) {
  for (const char* value : {"--api-key S3C", "-u bob:S3C", "--user bob:S3C", "user=a%S3C"})
    EXPECT_TRUE(suggests_secret("options", value)) << value;
  EXPECT_FALSE(suggests_secret("options", "noatime"));
}

}  // namespace
}  // namespace holdfast::core
