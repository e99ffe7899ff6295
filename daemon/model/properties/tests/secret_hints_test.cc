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

}  // namespace
}  // namespace holdfast::core
