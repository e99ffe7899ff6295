holdfast_library(holdfast_core_commands
  SOURCES conflicts.cc raw_changes.cc objects.cc wait.cc schema.cc initial_database.cc apply.cc confirmation.cc
          planner.cc plan_cluster.cc plan_maintenance.cc plan_node.cc plan_group.cc plan_resource.cc plan_feedback.cc plan_files.cc plan_type.cc
  LINK holdfast_core_properties holdfast_core_failover holdfast_core_file_store)
holdfast_test(core_commands_test SOURCES commands_test.cc apply_test.cc refusals_test.cc random_test.cc LINK holdfast_core_commands)
