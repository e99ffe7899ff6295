#include "ops/history/postmortem.h"
#include "frontends/cli/common/cli.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace holdfast::cli {
namespace {

const KnownResources known = {
    {"disk", {"physical-disk", "web"}}, {"fs", {"filesystem", "web"}}, {"other", {"filesystem", "db"}}};

std::vector<Noted> power_loss() {
  return {
      {500'000, "n2", "REGROUP", "epoch 2", "stable", "quorum-rekey", "an older story"},
      {600'000, "n2", "CLUSTER_STATE", "epoch 4", "", "ready", "and its end"},
      {1'000'000, "n3", "REGROUP", "epoch 4", "stable", "heartbeat-timeout", "n1 was not heard for 800 ms"},
      {1'001'000, "n2", "REGROUP", "epoch 4", "stable", "told-by-peer", "n3 regroups"},
      {1'020'000, "n2", "QUORUM_STATE", "epoch 5", "", "won", "arbitration took 2000 us"},
      {1'021'000, "n2", "VIEW", "epoch 5", "", "epoch 5 {2,3}", "regroup took 20000 us"},
      {1'021'000, "n2", "NODE_REMOVED", "n1", "Up", "Down", "member"},
      {1'030'000, "n2", "CLUSTER_STATE", "epoch 5", "", "ready", "ready after 30000 us"},
      {1'031'000, "n2", "GROUP_OWNER", "web", "n1", "n2", "n1 is down"},
      {1'050'000, "n2", "RESOURCE_STATE", "other", "", "Online", ""},
      {1'400'000, "n2", "RESOURCE_STATE", "disk", "", "Online", ""},
      {2'000'000, "n2", "RESOURCE_STATE", "fs", "", "Online", ""},
  };
}

TEST(Postmortem, FollowsAPowerLossFromTheFirstSignToTheLastResource) {
  auto events = power_loss();
  std::reverse(events.begin(), events.end());
  const auto found = find_failovers(events, known);
  ASSERT_EQ(found.size(), 1u);
  const Failover& f = found[0];
  EXPECT_EQ(f.id, "web@19700101T000001");
  EXPECT_EQ(f.from, "n1");
  EXPECT_NE(f.first_cause.find("was not heard"), std::string::npos);
  EXPECT_EQ(f.counted_from, "the last heartbeat of n1");
  EXPECT_EQ(f.ended_us - f.begun_us, 1'800'000) << "clients wait since then, not since somebody noticed";
  std::string steps;
  int64_t at = f.begun_us;
  for (const auto& s : f.steps) {
    steps += s.name + " ";
    EXPECT_EQ(s.begun_us, at) << s.name;  // no time is left out, none counts twice
    at = s.ended_us;
  }
  EXPECT_EQ(steps, "detection arbitration regroup recovery placement physical-disk filesystem ");
  EXPECT_EQ(f.timeline.size(), power_loss().size() - 2);
}

TEST(Postmortem, BeginsWithTheRestartOfTheClusterOnlyIfTheOldOwnerHasNotReturned) {
  std::vector<Noted> events = {
      {1'000'000, "n2", "CLUSTER_STATE", "epoch 5", "", "restarted", "all were down"},
      {3'000'000, "n2", "GROUP_OWNER", "web", "n1", "n2", "placed"}};
  EXPECT_EQ(find_failovers(events, known).at(0).first_cause, "all were down");
  events.push_back({2'000'000, "n1", "RESOURCE_STATE", "disk", "", "Online", ""});
  EXPECT_EQ(find_failovers(events, known).at(0).first_cause, "placed");
}

TEST(Postmortem, WithoutTheEventsOfTheNodeThatNoticedItBeginsWithWhatWasTold) {
  auto events = power_loss();
  std::erase_if(events, [](const Noted& event) { return event.node == "n3"; });
  const auto found = find_failovers(events, known);
  ASSERT_EQ(found.size(), 1u);
  EXPECT_NE(found[0].first_cause.find("n3 regroups"), std::string::npos) << found[0].first_cause;
  EXPECT_EQ(found[0].steps.front().name, "detection");
  EXPECT_EQ(found[0].counted_from, "when n2 noticed") << "nothing tells since when n1 was silent";
}

TEST(Postmortem, AFailedResourceIsACauseOfItsOwn) {
  const auto found =
      find_failovers({{0, "n1", "GROUP_OWNER", "web", "no node", "n1", "least loaded"},
                      {5'000'000, "n1", "RESOURCE_STATE", "fs", "", "Failed", "the disk is gone"},
                      {5'100'000, "n2", "GROUP_OWNER", "web", "n1", "n2", "fs failed"},
                      {5'900'000, "n2", "RESOURCE_STATE", "fs", "", "Online", ""}},
                     known);
  ASSERT_EQ(found.size(), 1u) << "the first owner is no failover";
  EXPECT_NE(found[0].first_cause.find("the disk is gone"), std::string::npos);
  EXPECT_EQ(found[0].ended_us - found[0].begun_us, 900'000);
  EXPECT_EQ(found[0].counted_from, "the failure of fs");
}

TEST(Postmortem, AMoveDoesNotInheritTheCauseOfAnEarlierMove) {
  const auto found =
      find_failovers({{5'000'000, "n1", "RESOURCE_STATE", "fs", "", "Failed", "the disk is gone"},
                      {5'100'000, "n2", "GROUP_OWNER", "web", "n1", "n2", "fs failed"},
                      {9'000'000, "n2", "GROUP_OWNER", "web", "n2", "n1", "moved"}},
                     known);
  EXPECT_EQ(std::ranges::count(found, "moved", &Failover::first_cause), 1);
}

TEST(Postmortem, ARestartLaterIsNoPartOfIt) {
  auto events = power_loss();
  events.push_back({400'000'000, "n2", "RESOURCE_STATE", "disk", "Failed", "Online", "restarted"});
  const auto found = find_failovers(events, known);
  ASSERT_EQ(found.size(), 1u);
  EXPECT_EQ(found[0].ended_us, 2'000'000);
}

TEST(Postmortem, TheTickleAcksAreTheLastStep) {
  auto events = power_loss();
  events.push_back({2'001'000, "n2", "CLIENTS", "other", "", "notified", "of another group"});
  events.push_back({2'030'000, "n2", "CLIENTS", "fs", "", "notified", "7 connections"});
  const Failover f = find_failovers(events, known).at(0);
  EXPECT_EQ(f.ended_us, 2'000'000);
  EXPECT_EQ(f.steps.back().name, "clients");
  EXPECT_EQ(f.steps.back().begun_us, 2'000'000);
  EXPECT_EQ(f.steps.back().ended_us, 2'030'000);
  EXPECT_EQ(f.steps.back().text, "fs: 7 connections");
  EXPECT_EQ(f.timeline.back().kind, "CLIENTS");

  events.push_back({2'020'000, "n2", "RESOURCE_STATE", "fs", "", "Online", "restarted"});
  EXPECT_EQ(find_failovers(events, known).at(0).steps.back().name, "filesystem");
}

TEST(Postmortem, AGroupIsOnlineOnlyWhenAllOfItIs) {
  auto events = power_loss();
  KnownResources now = known;
  now["app"] = {"generic-program", "web"};
  EXPECT_EQ(find_failovers(events, now).at(0).ended_us, 2'000'000) << "app was created later";
  now["app"].is_awaited = true;
  EXPECT_EQ(find_failovers(events, now).at(0).ended_us, 0);
  EXPECT_EQ(find_failovers(events, now).at(0).missing, std::vector<std::string>{"app"});

  now["app"].is_awaited = false;
  events.push_back({3'000'000, "n2", "RESOURCE_STATE", "app", "", "Failed", ""});
  EXPECT_EQ(find_failovers(events, now).at(0).ended_us, 0);
  events.push_back({4'000'000, "n2", "RESOURCE_STATE", "fs", "", "Failed", ""});
  events.push_back({5'000'000, "n2", "RESOURCE_STATE", "app", "", "Online", ""});
  events.push_back({6'000'000, "n2", "RESOURCE_STATE", "fs", "", "Online", ""});
  EXPECT_EQ(find_failovers(events, now).at(0).ended_us, 6'000'000);
}

TEST(Postmortem, TheResultForADeletedGroupIsUnknown) {
  const Failover f = find_failovers(power_loss(), {}).at(0);
  EXPECT_EQ(f.ended_us, 0);
  EXPECT_TRUE(f.missing.empty());
}

TEST(Postmortem, WhatNeverCameOnlineSaysSo) {
  auto events = power_loss();
  events.resize(9);
  events.push_back({3'000'000, "n2", "GROUP_OWNER", "web", "n2", "n3", "asked"});
  events.push_back({3'500'000, "n3", "RESOURCE_STATE", "fs", "", "Online", ""});
  const auto found = find_failovers(events, known);
  ASSERT_EQ(found.size(), 2u);
  EXPECT_EQ(found[0].ended_us, 0);
  EXPECT_EQ(found[1].steps.back().name, "filesystem");
}

}  // namespace
}  // namespace holdfast::cli
