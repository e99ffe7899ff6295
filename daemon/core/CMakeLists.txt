# The decisions of a node: single-threaded and deterministic, without system calls.
holdfast_library(holdfast_core_quorum DIRECTORIES quorum log LINK holdfast_model)
holdfast_library(holdfast_core_update DIRECTORIES membership update LINK holdfast_core_quorum)
holdfast_library(holdfast_core_failover DIRECTORIES failover failover/placement failover/scheduler failover/executor failover/takeover fencing LINK holdfast_model)
holdfast_library(holdfast_core_commands DIRECTORIES commands waits LINK holdfast_core_failover)
holdfast_library(holdfast_core_explain DIRECTORIES explain status LINK holdfast_core_commands)
holdfast_library(holdfast_core DIRECTORIES cluster checkpoint connectivity reports LINK holdfast_core_update holdfast_core_explain)
if(HOLDFAST_SANITIZE STREQUAL "fuzzer")  # clang 14 cannot compile a coroutine with the check of function pointer types
  # Options of a target would come before the inherited -fsanitize.
  add_library(holdfast_coroutine_flags INTERFACE)
  target_compile_options(holdfast_coroutine_flags INTERFACE -fno-sanitize=function)
  target_link_libraries(holdfast_core_quorum PRIVATE holdfast_coroutine_flags)
  target_link_libraries(holdfast_core PRIVATE holdfast_coroutine_flags)
endif()

foreach(part quorum membership update)
  holdfast_test(core_${part}_test DIRECTORIES ${part}/tests LINK holdfast_core_update holdfast_simulated_lun)
endforeach()
foreach(part commands explain status checkpoint cluster connectivity)
  holdfast_test(core_${part}_test DIRECTORIES ${part}/tests LINK holdfast_core)
endforeach()
if(BUILD_TESTING)
  add_subdirectory(failover/tests)
endif()
