holdfast_library(holdfast_core_failover
  SOURCES agenda.cc facts.cc failover_time.cc group_state.cc left.cc local_monitors.cc node_maintenance.cc obstacles.cc parameters.cc placement.cc placement_text.cc survey.cc history.cc local_time.cc
          director.cc director_failback.cc director_nodes.cc executor.cc executor_adoption.cc executor_guard.cc executor_monitors.cc executor_publish.cc executor_reports.cc executor_turn.cc
          failover_manager.cc disks.cc
  LINK holdfast_core_database)
foreach(name failover policy random disks)
  holdfast_test(core_failover_${name}_test SOURCES tests/${name}_test.cc tests/fake_cluster.cc LINK holdfast_core_failover)
endforeach()
set_tests_properties(core_failover_random_test PROPERTIES LABELS "unit;long")
holdfast_test(core_failover_placement_test SOURCES tests/placement_test.cc tests/local_time_test.cc LINK holdfast_core_failover)
target_compile_definitions(core_failover_placement_test PRIVATE
  HOLDFAST_PLACEMENT_CASES="${CMAKE_CURRENT_SOURCE_DIR}/tests/placement_cases.txt")
holdfast_test(core_failover_scale_test SOURCES tests/scale_test.cc tests/agenda_test.cc LINK holdfast_core_failover)
