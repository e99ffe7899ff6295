holdfast_test(cli_test SOURCES complete_test.cc disk_test.cc drill_test.cc event_kinds_test.cc files_test.cc host_test.cc judge_exercise_test.cc judge_hosts_test.cc judge_test.cc
          named_commands_test.cc output_test.cc patch_test.cc postmortem_test.cc template_test.cc verbs_test.cc watch_view_test.cc
  LINK holdfast_cli holdfast_tgtd_target
  DEFINE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
target_include_directories(cli_test PRIVATE ${CMAKE_SOURCE_DIR}/client/tests)
