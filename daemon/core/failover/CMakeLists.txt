holdfast_library(holdfast_core_failover
  SOURCES agenda.cc facts.cc failover_time.cc group_state.cc left.cc local_monitors.cc node_maintenance.cc obstacles.cc parameters.cc placement.cc placement_text.cc survey.cc history.cc local_time.cc
          director.cc director_failback.cc director_nodes.cc executor.cc executor_adoption.cc executor_guard.cc executor_monitors.cc executor_publish.cc executor_reports.cc executor_turn.cc
          failover_manager.cc disks.cc disk_names.cc storage_stack.cc claims.cc policy.cc dependency_graph.cc executor_dependencies.cc
  LINK holdfast_core_properties)
holdfast_test(core_failover_test
  SOURCES tests/agenda_test.cc tests/disks_test.cc tests/failover_test.cc tests/fake_cluster.cc tests/local_time_test.cc tests/placement_test.cc
          tests/policy_test.cc
  LINK holdfast_core_failover
  DEFINE HOLDFAST_PLACEMENT_CASES="${CMAKE_CURRENT_SOURCE_DIR}/tests/placement_cases.txt")
holdfast_test(core_failover_random_test SLOW LIGHT SOURCES tests/fake_cluster.cc tests/random_test.cc tests/scale_test.cc LINK holdfast_core_failover)
