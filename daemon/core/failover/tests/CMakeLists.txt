holdfast_test(core_failover_test
  SOURCES decision_test.cc dirty_groups_test.cc disks_test.cc failover_test.cc fake_cluster.cc local_time_test.cc placement_test.cc
          node_failures_test.cc policy_test.cc resource_machine_test.cc updates_and_space_test.cc
  LINK holdfast_core_failover
  DEFINE HOLDFAST_PLACEMENT_CASES="${CMAKE_CURRENT_SOURCE_DIR}/placement_cases.txt")
holdfast_test(core_failover_random_test SLOW LIGHT SOURCES fake_cluster.cc random_test.cc scale_test.cc LINK holdfast_core_failover)
