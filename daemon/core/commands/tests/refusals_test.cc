// The text of every refusal, as an administrator reads it.
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "model/properties/property.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

using namespace testing_cluster;
using C = api::Command;

struct Case {
  Asked asked;
  std::string text;
  NodeSet members = NodeSet(7);
};

// "physical-disk, filesystem, …"
std::string types() {
  std::string out;
  for (auto type : builtin_types()) out += (out.empty() ? "" : ", ") + std::string(type);
  return out;
}

void expect_refusals(const Tree& tree, const std::vector<Case>& cases) {
  for (const auto& c : cases) {
    auto plan = plan_command(tree, c.asked.command, context(c.members));
    EXPECT_EQ(plan ? "accepted: " + plan->cause : plan.error().text(), c.text);
  }
}

TEST(Refusals, Cluster) {
  expect_refusals(
      small_cluster(),
      {
          {Asked(static_cast<C::Verb>(99), ""),
           "Cannot run command 99: this release of holdfastd does not support it (Upgrade and restart "
           "holdfastd)"},
          {Asked(C::CLUSTER_SET, ""), "Cannot set properties of the cluster: no property was given"},
          {Asked(C::CLUSTER_SET, "").with("Id", "x"),
           "Cannot set properties of the cluster: Id cannot be set as a property (Use instead: a new "
           "cluster)"},
          {Asked(C::CLUSTER_SET, "").with("Description", "x").with("Description", "y"),
           "Cannot set properties of the cluster: 'Description' is given twice"},
          {Asked(C::CLUSTER_SET, "").with("HeartbeatIntervalMs", "500"),
           "Cannot set properties of the cluster: HeartbeatTimeoutMs of 1000 ms is too short: at least 1500 "
           "ms is needed, three times HeartbeatIntervalMs (500 ms), so that two lost heartbeats do not cause "
           "a failover (set HeartbeatTimeoutMs to 1500 or more and LeaseMarginMs to 500 or more and "
           "MonitorSilenceMs to 3000 or more in one command, or HeartbeatIntervalMs to 300 or less)"

          },
          {Asked(C::CLUSTER_SET, "").with("UpdateTimeoutMs", "500"),
           "Cannot set properties of the cluster: UpdateTimeoutMs of 500 ms is too short: at least 1000 ms "
           "is needed, as long as HeartbeatTimeoutMs (1000 ms), so that heartbeats detect a failed node "
           "before an update times out (set UpdateTimeoutMs to 1000 or more, or HeartbeatTimeoutMs to 500 or "
           "less)"

          },
          {Asked(C::CLUSTER_SET, "").with("QuorumStallMaxMs", "61000"),
           "Cannot set properties of the cluster: Invalid value '61000' for QuorumStallMaxMs: expected 2000 "
           "to 60000 ms, or a time such as 30s, 5m, 2h"},
          {Asked(C::CLUSTER_MAINTENANCE, "disk"),
           "Cannot set maintenance of 'disk': this kind of object has no maintenance mode (Specify "
           "group:NAME or resource:NAME, or no argument for the whole cluster)"},
          {Asked(C::CLUSTER_MAINTENANCE, "group:wep"),
           "Cannot set maintenance of 'group:wep': there is no group 'wep' (Did you mean 'web'?)"},
          {Asked(C::QUORUM_MOVE, "", "n9"),
           "Cannot move the quorum to 'n9': there is no node 'n9' (Use one of these nodes: n1, n2, n3)"},
          {Asked(C::QUORUM_MOVE, "", "n3"),
           "Cannot move the quorum to 'n3': the node is down (Choose a node that is up)", NodeSet(3)},
      });
}

TEST(Refusals, WhatAnOlderNodeWouldNotObey) {
  expect_refusals(small_cluster(),
                  {{Asked(C::GROUP_SET, "web").with("FailbackDelay", "10m"),
                    "Cannot set properties of group 'web': FailbackDelay needs functional level 3, but the "
                    "cluster has level 2 (Upgrade all nodes, then run: holdfast cluster upgrade)"}});
}

TEST(Refusals, MaintenanceOfANode) {
  Tree tree = small_cluster();
  const auto ask = [](const char* seconds) {
    return Asked(C::NODE_MAINTENANCE, "n1").with("Seconds", seconds);
  };
  const std::string cannot = "Cannot set maintenance of node 'n1': ";
  expect_refusals(tree, {{ask("600"), cannot + "the cluster needs functional level 3 (Upgrade all nodes, "
                                               "then run: holdfast cluster upgrade)"}});
  apply(tree, Edit().set("cluster", "FunctionalLevel", uint64_t{3}).done());
  expect_refusals(tree, {{Asked(C::NODE_MAINTENANCE, "n1"),
                          cannot + "Seconds is missing (Specify the duration, or 0 to leave maintenance)"},
                         {ask("9"), cannot + "the duration must be at least 10 s"},
                         {ask("600"), cannot + "the node is down", NodeSet(6)}});
  EXPECT_FALSE(run(tree, ask("86401")));
  Edit edit;
  begin_maintenance(tree, NodeId{1}, Duration::seconds(600), 0, &edit);
  apply(tree, edit.done());
  expect_refusals(
      tree,
      {{ask("0"),
        cannot + "the node is unreachable, and its resources may run until thu 00:10 (Start "
                 "holdfastd on that node. If the machine is switched off, add --force)",
        NodeSet(6)},
       {Asked(C::NODE_EVICT, "n1").force(),
        "Cannot evict node 'n1': the node is in maintenance until thu 00:10 (Leave maintenance first: "
        "holdfast node maintenance n1 --off)",
        NodeSet(6)},
       {ask("0").force(), "accepted: set maintenance of node 'n1', asked by root via test", NodeSet(6)}});
}

TEST(Refusals, ANodeThatNeverJoined) {
  Tree tree = small_cluster();
  const auto add = Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4");
  ASSERT_TRUE(run(tree, add));
  expect_refusals(tree, {{add,
                          "Cannot add node 'n4': 'n4' already exists, and has not joined yet (If its token "
                          "is lost, evict the node before you add it again: holdfast node evict n4)"}});
  ASSERT_TRUE(run(tree, Asked(C::NODE_EVICT, "n4")));
  EXPECT_TRUE(run(tree, add));
}

TEST(Refusals, Nodes) {
  Tree tree = small_cluster();
  expect_refusals(
      tree,
      {
          {Asked(C::NODE_ADD, "N2").with("Addresses", "lan=192.0.2.4"),
           "Cannot add node 'N2': 'n2' already exists (Choose a name that differs by more than upper and "
           "lower case)"},
          {Asked(C::NODE_ADD, "n2").with("Addresses", "lan=192.0.2.4"),
           "Cannot add node 'n2': 'n2' already exists (If its machine is replaced, evict the node before you "
           "add it again: holdfast node evict n2)"},
          {Asked(C::NODE_ADD, "a/b").with("Addresses", "lan=192.0.2.4"),
           "Cannot add node 'a/b': the name is not allowed (Use 1 to 64 bytes, without '/', ',', '|', "
           "control characters or outer spaces)"},
          {Asked(C::NODE_ADD, "a b").with("Addresses", "lan=192.0.2.4"),
           "Cannot add node 'a b': the name is not allowed (Use only letters, digits, '-', '.', '_')"},
          {Asked(C::NODE_ADD, "n4"),
           "Cannot add node 'n4': the node has no Addresses (Specify NETWORK=ADDRESS for each network)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2"),
           "Cannot add node 'n4': 'lan=192.0.2' is not NETWORK=ADDRESS (Write for example lan=192.0.2.7 or "
           "lan=2001:db8::7)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "wan=192.0.2.4"),
           "Cannot add node 'n4': node 'n1' has no address on network 'wan', which node 'n4' uses (Give "
           "every node one address on each network. To add a network, see: holdfast network add --help)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4,x=10.0.0.1"),
           "Cannot add node 'n4': node 'n1' has no address on network 'x', which node 'n4' uses (Give every "
           "node one address on each network. To add a network, see: holdfast network add --help)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=2001:db8::4"),
           "Cannot add node 'n4': nodes 'n1' and 'n4' use different IP versions on network 'lan' (Use only "
           "IPv4 or only IPv6 addresses on one network)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.2"),
           "Cannot add node 'n4': address 192.0.2.2 would belong to node 'n2' on network 'lan' and to node "
           "'n4' on network 'lan' (Choose an unused address)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4").with("Fingerprint", "ab"),
           "Cannot add node 'n4': Fingerprint is not a SHA-256 hash (Use 64 hexadecimal digits)"},
          {Asked(C::NODE_ADD, "n4")
               .with("Addresses", "lan=192.0.2.4")
               .with("Fingerprint", std::string(64, 'b')),
           "Cannot add node 'n4': node 'n2' has this certificate"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4").with("Colour", "red"),
           "Cannot add node 'n4': the command does not accept 'Colour' (Use only: Addresses, Port, "
           "Fingerprint, EnrollmentHash, EnrollmentExpires, Description)"},
          {Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4").with("EnrollmentExpires", "7"),
           "Cannot add node 'n4': EnrollmentExpires is in the past (Specify a future time in milliseconds "
           "since 1970)"},
          {Asked(C::NODE_PAUSE, "n9"),
           "Cannot pause node 'n9': there is no node 'n9' (Use one of these nodes: n1, n2, n3)"},
          {Asked(C::NODE_PAUSE, "n3").with("Drain", "1"),
           "Cannot pause node 'n3': the node is down, so it cannot be drained (Pause the node without "
           "--drain)",
           NodeSet(3)},
          {Asked(C::NODE_PAUSE, "n1").with("Drain", "1"),
           "Cannot pause node 'n1': no other node can take group 'web': node 'n2' is not a possible owner of "
           "resource 'disk' and node 'n3' is down (Start or resume another node, or take the group offline. "
           "To proceed without the service, add --force)",
           NodeSet(3)},
          {Asked(C::NODE_STOP, "n1"),
           "Cannot stop node 'n1': the node is the last running node (Stop the whole cluster with: holdfast "
           "cluster shutdown)",
           NodeSet(1)},
          {Asked(C::NODE_STOP, "n3"), "Cannot stop node 'n3': the node is already down", NodeSet(3)},
          {Asked(C::NODE_EVICT, "n2"),
           "Cannot evict node 'n2': the node is up (Add --force, or stop the node first: holdfast node stop "
           "n2)"},
          {Asked(C::NODE_EVICT, "n1").force(),
           "Cannot evict node 'n1': the node still owns 'web' (Move each group away first: holdfast group "
           "move web)"},
      });
  ASSERT_TRUE(run(tree, Asked(C::RESOURCE_SET, "dbd").with("PossibleOwners", "n3")));
  expect_refusals(tree, {{Asked(C::NODE_EVICT, "n3"),
                          "Cannot evict node 'n3': resource 'dbd' has no other possible owner (Change its "
                          "PossibleOwners or delete it. For a new machine, run: holdfast node replace n3)",
                          NodeSet(3)}});
  apply(tree, Edit().set("cluster", "NextNode", uint64_t{65}).done());
  expect_refusals(
      tree, {{Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4"),
              "Cannot add node 'n4': all 64 node ids are used, 61 of them by evicted nodes (Create a new "
              "cluster and restore a backup. Node ids are part of disk keys, so they are never reused)"}});
}

TEST(Refusals, Groups) {
  Tree tree = small_cluster();
  expect_refusals(
      tree,
      {
          {Asked(C::GROUP_CREATE, "Web"),
           "Cannot create group 'Web': 'web' already exists (Choose a name that differs by more than upper "
           "and lower case)"},
          {Asked(C::GROUP_CREATE, std::string(65, 'x')),
           "Cannot create group 'xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx': the "
           "name is not allowed (Use 1 to 64 bytes, without '/', ',', '|', control characters or outer "
           "spaces)"

          },
          {Asked(C::GROUP_CREATE, "x").with("PreferredOwners", "n1,n7"),
           "Cannot create group 'x': PreferredOwners names the unknown node 'n7' (List the nodes with: "
           "holdfast node list)"},
          {Asked(C::GROUP_CREATE, "x").with("PreferredOwners", "n1,n1"),
           "Cannot create group 'x': PreferredOwners names 'n1' twice"},
          {Asked(C::GROUP_SET, "web").with("PersistentState", "1"),
           "Cannot set properties of group 'web': PersistentState cannot be set as a property (Use instead: "
           "holdfast group online | offline)"},
          {Asked(C::GROUP_SET, "web").with("ResiliencyPeriod", "1"),
           "Cannot set properties of group 'web': Property ResiliencyPeriod is not supported: an isolated "
           "node cannot write, so the cluster does not wait for it"

          },
          {Asked(C::GROUP_SET, "web").with("Dependencies", "web"),
           "Cannot set properties of group 'web': a group cannot depend on itself"},
          {Asked(C::GROUP_SET, "web").with("Dependencies", "nosuch"),
           "Cannot set properties of group 'web': there is no group 'nosuch' (List the groups with: holdfast "
           "group list)"

          },
          {Asked(C::GROUP_SET, "web").with("FailoverTreshold", "1"),
           "Cannot set properties of group 'web': a group has no property 'FailoverTreshold' (Did you mean "
           "FailoverThreshold?)"},
          {Asked(C::GROUP_DELETE, "web"),
           "Cannot delete group 'web': the group still has the resources 'disk', 'fs', 'ip' (Delete the "
           "resources first, or add --force to delete them too)"},
          {Asked(C::GROUP_DELETE, "web").force(),
           "Cannot delete group 'web': resource 'disk' is Online (Take the group offline first: holdfast "
           "group offline web)"},
          {Asked(C::GROUP_DELETE, "we"),
           "Cannot delete group 'we': there is no group 'we' (Did you mean 'web'?)"},
          {Asked(C::GROUP_MOVE, ""),
           "Cannot move group '': no group was specified (List the groups with: holdfast group list)"},
          {Asked(C::GROUP_MOVE, "web", "n9"),
           "Cannot move group 'web' to 'n9': there is no node 'n9' (Use one of these nodes: n1, n2, n3)"},
          {Asked(C::GROUP_MOVE, "web", "n2"),
           "Cannot move group 'web' to 'n2': node 'n2' is not a possible owner of resource 'disk' (Choose "
           "one of: 'n1', 'n3')"},
          {Asked(C::GROUP_MOVE, "web", "n3"),
           "Cannot move group 'web' to 'n3': node 'n3' is down (Choose one of: 'n1')", NodeSet(3)},
          {Asked(C::GROUP_MOVE, "web"),
           "Cannot move group 'web': no node can take the group; n1: is the current owner; n3: is down; n2: "
           "is not a possible owner of resource 'disk' (Show the reasons with: holdfast why group web)"

           ,
           NodeSet(3)},
          {Asked(C::GROUP_ONLINE, "web"),
           "Cannot bring group 'web' online: no running node can own the group (Check PossibleOwners and "
           "paused nodes. With --force, the group starts as soon as a node is available)",
           NodeSet(2)},
      });
  ASSERT_TRUE(run(tree, Asked(C::NODE_PAUSE, "n3")));
  expect_refusals(tree, {{Asked(C::GROUP_MOVE, "web", "n3"),
                          "Cannot move group 'web' to 'n3': node 'n3' is paused (Choose one of: 'n1')"}});
  ASSERT_TRUE(run(tree, Asked(C::NODE_RESUME, "n3")));
  ASSERT_TRUE(run(tree, Asked(C::GROUP_MOVE, "web", "n3")));
  expect_refusals(tree, {{Asked(C::GROUP_MOVE, "web", "n1"),
                          "Cannot move group 'web' to 'n1': the group is being moved to 'n3' (Wait for that "
                          "move, or add --force)"}});
}

TEST(Refusals, Resources) {
  expect_refusals(
      small_cluster(),
      {
          {Asked(C::RESOURCE_CREATE, "x"), "Cannot create resource 'x': no Group is given (Add Group=NAME)"},
          {Asked(C::RESOURCE_CREATE, "x").with("Group", "wwww"),
           "Cannot create resource 'x': there is no group 'wwww' (List the groups with: holdfast group "
           "list)"},
          {Asked(C::RESOURCE_CREATE, "x").with("Group", "web"),
           "Cannot create resource 'x': no Type is given (Use one of these types: " + types() + ")"},
          {Asked(C::RESOURCE_CREATE, "x").with("Group", "web").with("Type", "ip"),
           "Cannot create resource 'x': there is no resource type 'ip' (Use one of these types: " + types() +
               ". For a custom plug-in, "
               "add --force)"},
          {Asked(C::RESOURCE_SET, "disk")
               .with("Device", "/dev/sdq")
               .not_found("this machine has no disk '/dev/sdq'"),
           "Cannot set properties of resource 'disk': this machine has no disk '/dev/sdq' (Use a name of the "
           "whole disk from 'lsblk' or 'multipath -ll', or its identity from /sys/block/*/device/wwid)"

          },
          {Asked(C::RESOURCE_SET, "disk").with("Device", "/dev/sdb"),
           "Cannot set properties of resource 'disk': '/dev/sdb' may be a different disk on each node, and "
           "the client did not identify it (Use the identity from /sys/block/*/device/wwid)"},
          {Asked(C::RESOURCE_CREATE, "x").with("Group", "web").with("Type", "ip-address"),
           "Cannot create resource 'x': a resource of type 'ip-address' needs Address (Address: IPv4 or IPv6 "
           "address. A suffix such as /24 sets PrefixLength, and %eth0 sets Network)"},
          {Asked(C::RESOURCE_CREATE, "x")
               .with("Group", "web")
               .with("Type", "ip-address")
               .with("Adress", "1.2.3.4"),
           "Cannot create resource 'x': a resource of type 'ip-address' has no property 'Adress' (Did you "
           "mean Address?)"},
          {Asked(C::RESOURCE_CREATE, "x").with("Group", "web").with("Type", "ip-address").with("Address", ""),
           "Cannot create resource 'x': Address is required and cannot be empty"},
          {Asked(C::RESOURCE_CREATE, "IP").with("Group", "web").with("Type", "ip-address"),
           "Cannot create resource 'IP': 'ip' already exists (Choose a name that differs by more than upper "
           "and lower case)"},
          {Asked(C::RESOURCE_CREATE, "x")
               .with("Group", "db")
               .with("Type", "generic-program")
               .with("Dependencies", "disk"),
           "Cannot create resource 'x': the dependency 'disk' belongs to group 'web' (Move the dependency "
           "into group 'db' first)"},
          {Asked(C::RESOURCE_CREATE, "x")
               .with("Group", "db")
               .with("Type", "generic-program")
               .with("Dependencies", "y"),
           "Cannot create resource 'x': the dependency 'y' does not exist (Check the name with 'holdfast "
           "resource list', or create 'y' first)"},
          {Asked(C::RESOURCE_SET, "fs").with("MountPoint", "srv"),
           "Cannot set properties of resource 'fs': MountPoint is 'srv', but must be an absolute path"},
          {Asked(C::RESOURCE_SET, "disk").with("Dependencies", "ip"),
           "Cannot set properties of resource 'disk': the dependencies would form a cycle: disk -> ip -> fs "
           "-> disk (Remove one of these dependencies)"},
          {Asked(C::RESOURCE_SET, "disk").with("Dependencies", "disk"),
           "Cannot set properties of resource 'disk': a resource cannot depend on itself"},
          {Asked(C::RESOURCE_SET, "ip").with("PossibleOwners", "n2"),
           "Cannot set properties of resource 'ip': no node could own group 'web' any more, since 'disk' "
           "runs only on 'n1', 'n3'"},
          {Asked(C::RESOURCE_SET, "ip").with("Group", "db"),
           "Cannot set properties of resource 'ip': Group cannot be set as a property (Use instead: holdfast "
           "resource move)"},
          {Asked(C::RESOURCE_SET, "ip").with("RestartAction", "3"),
           "Cannot set properties of resource 'ip': Invalid value '3' for RestartAction: expected 0 to 2 "
           "(0=DontRestart,1=RestartNoNotify,2=RestartNotify)"},
          {Asked(C::RESOURCE_DELETE, "ip"),
           "Cannot delete resource 'ip': the resource is Online (Take the resource offline first: holdfast "
           "resource offline ip)"},
          {Asked(C::RESOURCE_DELETE, "ip").force(),
           "Cannot delete resource 'ip': the resource is Online (Take the resource offline first: holdfast "
           "resource offline ip)"},
          {Asked(C::RESOURCE_MOVE, "ip", "db"),
           "Cannot move resource 'ip' to group 'db': dependencies connect the resources 'disk', 'fs', 'ip' "
           "(Add --force to move all of them, or remove the dependencies first)"},
          {Asked(C::RESOURCE_MOVE, "ip", "db").force(),
           "Cannot move resource 'ip' to group 'db': 'disk' is Online (Take the resource offline first: "
           "holdfast resource offline disk)"},
          {Asked(C::RESOURCE_FAIL, "dbd"),
           "Cannot fail resource 'dbd': the resource is Offline (Bring the resource online first)"},
          {Asked(C::RESOURCE_TYPE_SET, "ip-adress").with("SeparateMonitor", "1"),
           "Cannot set properties of resource type 'ip-adress': the type does not exist (Use one of: " +
               types() + ". For a custom plug-in, add --force)"},
          {Asked(C::RESOURCE_TYPE_SET, "ip-address").with("RestartAction", "1"),
           "Cannot set properties of resource type 'ip-address': a resource type has no property "
           "'RestartAction' (RestartAction is a property of a resource)"},
          {Asked(C::RESOURCE_ONLINE, "dbdd"),
           "Cannot bring resource 'dbdd' online: there is no resource 'dbdd' (Did you mean 'dbd'?)"},
      });
}

}  // namespace
}  // namespace holdfast::core
