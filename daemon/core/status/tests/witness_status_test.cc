#include "core/status/witness_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/codes/codes.h"
#include "model/lun/survival.h"

namespace holdfast::core {
namespace {

using ::testing::ElementsAre;

class WitnessSummary : public ::testing::Test {
 protected:
  void make(int nodes, const std::vector<std::string>& devices) {
    status.Clear();
    status.set_phase("member");
    for (int number = 1; number <= nodes; ++number) {
      auto* node = status.add_nodes();
      node->set_name("n" + std::to_string(number));
      node->add_addresses("lan=192.0.2." + std::to_string(number));
      node->set_reaches_lun(true);
    }
    for (const auto& device : devices) {
      auto* added = status.mutable_quorum()->add_witnesses();
      added->set_device(device);
      added->set_state("current");
    }
  }
  api::WitnessStatus& third() { return *status.mutable_quorum()->mutable_witnesses(2); }
  Survival survival() const { return survival_of(status, witnesses_in(status)); }
  std::vector<std::string> codes() const {
    api::Status described = status;
    describe_witnesses(&described);
    std::vector<std::string> out;
    for (const auto& warning : described.warning_details()) out.push_back(warning.code());
    return out;
  }

  const std::string lun = "iscsi://192.0.2.7:3260/iqn.2026-11.example:q/1";
  api::Status status;
};

TEST_F(WitnessSummary, ASingleWitnessCausesAWarningOnlyOnANode) {
  make(2, {});
  status.mutable_quorum()->set_device(lun);
  EXPECT_THAT(codes(), ElementsAre());
  EXPECT_EQ(recommended_set_command(status), "holdfast quorum set node:n1 node:n2 " + lun);
  status.mutable_quorum()->set_device("node:n1");
  EXPECT_THAT(survival().needed_nodes, ElementsAre("n1"));
  EXPECT_THAT(codes(), ElementsAre(warning::witnesses_shared));
}

TEST_F(WitnessSummary, AFailedWitnessMakesTheOthersNeeded) {
  make(2, {"node:n1", "node:n2", lun});
  EXPECT_EQ(survival().spare_witnesses, 1U);
  EXPECT_THAT(codes(), ElementsAre());
  third().add_unreachable_from("n2");
  EXPECT_THAT(survival().needed_nodes, ElementsAre("n1"));
  EXPECT_THAT(codes(), ElementsAre(warning::witness_failed));
  third().set_state("lost");
  EXPECT_EQ(survival().spare_witnesses, 0U);
  EXPECT_THAT(survival().needed_nodes, ElementsAre("n1", "n2"));
  EXPECT_THAT(codes(), ElementsAre(warning::witness_lost));
}

TEST_F(WitnessSummary, WitnessesWithOneAddressFailTogether) {
  make(2, {"node:n1", "node:n2", "witness://192.0.2.2:7421/ab"});
  EXPECT_THAT(survival().needed_nodes, ElementsAre("n2"));
  make(3, {"node:n1", "node:n2", "node:n3", lun, "witness://192.0.2.8"});
  EXPECT_THAT(survival().text, ::testing::HasSubstr("any two"));
  make(3, {"node:n1", "node:n2", "node:n3", lun, lun + "0"});
  EXPECT_THAT(survival().text, ::testing::HasSubstr("any one"));
  EXPECT_THAT(codes(), ElementsAre(warning::witnesses_shared));
}

}  // namespace
}  // namespace holdfast::core
