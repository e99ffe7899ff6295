# holdfastd. The simulation links the first three libraries.
holdfast_library(holdfast_quorum_disk DIRECTORIES quorum_disk LINK holdfast_quorum_lun holdfast_journal)
holdfast_library(holdfast_runtime DIRECTORIES runtime monitors/pool LINK holdfast_core holdfast_quorum_disk)
holdfast_library(holdfast_transport DIRECTORIES transport transport/wire LINK holdfast_proto holdfast_pki)
holdfast_library(holdfast_monitors DIRECTORIES monitors LINK holdfast_runtime)
holdfast_library(holdfast_api DIRECTORIES api certificates LINK holdfast_runtime holdfast_transport holdfast_replica holdfast_check_node)
holdfast_library(holdfast_tickle DIRECTORIES tickle LINK holdfast_core holdfast_journal holdfast_netaddr)
holdfast_library(holdfast_service DIRECTORIES . host logins LINK holdfast_api holdfast_monitors holdfast_names holdfast_tickle)
# This source replaces functions of the C++ library, which must not be inlined into their callers.
set_source_files_properties(host/own_heap.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(BUILD_TESTING)
  holdfast_test(api_socket_test THREADED DIRECTORIES api/tests LINK holdfast_api)
  holdfast_test(quorum_disk_test THREADED DIRECTORIES quorum_disk/tests LINK holdfast_quorum_disk)
  holdfast_test(transport_test THREADED DIRECTORIES transport/tests LINK holdfast_api holdfast_client)
  holdfast_test(monitor_link_test THREADED DIRECTORIES monitors/tests LINK holdfast_monitors holdfast_monitor_sweep
    DEFINE MONITOR_PROGRAM="$<TARGET_FILE:holdfast-monitor>" DEPENDS holdfast-monitor)
  holdfast_test(renewal_test THREADED SOURCES ../main/openssl_at_exit.cc tests/renewal_test.cc LINK holdfast_api)
  holdfast_test(tickle_test DIRECTORIES tickle/tests LINK holdfast_tickle)
  holdfast_test(crash_pause_test SOURCES host/crash_pause.cc tests/crash_pause_test.cc LINK holdfast_base)
  holdfast_test(storage_logins_test THREADED DIRECTORIES logins logins/tests
    LINK holdfast_journal)
  holdfast_test(stall_watch_test THREADED SOURCES host/stall_watch.cc tests/stall_watch_test.cc LINK holdfast_base)
  target_link_options(stall_watch_test PRIVATE LINKER:--wrap=epoll_wait)
  if(NOT HOLDFAST_SANITIZE)
    holdfast_test(own_heap_test SOURCES host/own_heap.cc tests/own_heap_test.cc LINK holdfast_base)
  endif()
  add_test(NAME exit_status_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/tests/exit_status_test.py
    $<TARGET_FILE:holdfastd> ${CMAKE_SOURCE_DIR}/packaging)
  set_tests_properties(exit_status_test PROPERTIES LABELS "unit;native" TIMEOUT 60)
endif()
