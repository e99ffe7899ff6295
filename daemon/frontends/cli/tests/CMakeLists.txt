holdfast_test(cli_test DIRECTORIES . LINK holdfast_cli holdfast_tgtd_target
  DEFINE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
target_include_directories(cli_test PRIVATE ${CMAKE_SOURCE_DIR}/daemon/client/tests)
