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

TEST_F(WitnessSummary, ASlowWitnessCausesAWarningOnlyIfAFailoverNeedsIt) {
  const WitnessLatency slow{Duration::milliseconds(1), Duration::milliseconds(200)};
  make(2, {lun, "node:n1", "node:n2"});
  describe_latency(slow, {}, &third());
  EXPECT_THAT(codes(), ElementsAre(warning::witness_slow));
  status.mutable_nodes()->RemoveLast();
  EXPECT_THAT(codes(), ::testing::Not(::testing::Contains(warning::witness_slow)));
  make(2, {lun, "witness://192.0.2.8", "witness://192.0.2.9"});
  describe_latency(slow, {}, &third());
  EXPECT_THAT(codes(), ElementsAre());
  status.mutable_quorum()->mutable_witnesses(0)->set_state("unreachable");
  EXPECT_THAT(codes(), ElementsAre(warning::witness_failed, warning::witness_slow));
}

TEST(WitnessLatency, TheNamedMarginIsSufficient) {
  const auto needed_ms = [](int read_ms, int write_ms, int64_t margin_ms) {
    api::WitnessStatus witness;
    describe_latency({Duration::milliseconds(read_ms), Duration::milliseconds(write_ms)},
                     {.lease_margin = Duration::milliseconds(margin_ms)}, &witness);
    return witness.needed_lease_margin_ms();
  };
  EXPECT_EQ(needed_ms(0, 0, 100), 0U);
  EXPECT_EQ(needed_ms(1, 50, 300), 0U);
  EXPECT_EQ(needed_ms(1, 200, 800), 0U);
  for (const auto& [read_ms, write_ms] : {std::pair{1, 100}, {30, 30}, {1, 600}}) {
    const uint32_t named = needed_ms(read_ms, write_ms, 300);
    EXPECT_GT(named, 300U);
    EXPECT_EQ(needed_ms(read_ms, write_ms, named), 0U);
  }
}

TEST(WitnessLatency, OneSlowCommandDoesNotCount) {
  const Duration quick = Duration::milliseconds(2), slow = Duration::milliseconds(600);
  LatencyMeter meter;
  for (int i = 0; i < 5; ++i) meter.add(quick);
  for (int i = 0; i < 2; ++i) {
    meter.add(slow);
    EXPECT_EQ(meter.median(), quick);
    EXPECT_TRUE(meter.is_changing());
  }
  meter.add(slow);
  EXPECT_EQ(meter.median(), slow);
  EXPECT_FALSE(meter.is_changing());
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
