pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
holdfast_program(holdfastd SOURCES asio_mutexes.cc authority_change.cc authority_key.cc boundary_seal.cc closer_look.cc crash_pause.cc disk_exercise.cc disk_finder.cc disk_guard.cc enrollment.cc foresight.cc
        journal.cc last_gasp.cc life.cc load.cc main.cc monitor_question.cc name_keeper.cc openssl_at_exit.cc own_certificate.cc own_heap.cc peer_file.cc reach.cc readers.cc renewal.cc service.cc
        stall_watch.cc
  LINK holdfast_host holdfast_transport holdfast_quorum_disk holdfast_monitor_link holdfast_api_socket holdfast_replica holdfast_journal_exchange holdfast_file_keeper
       holdfast_config holdfast_pki holdfast_gates holdfast_names)
# These sources replace functions of the C library, and must not be inlined into their callers.
set_source_files_properties(asio_mutexes.cc own_heap.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(holdfastd_objects PUBLIC PkgConfig::SYSTEMD Threads::Threads)
target_link_options(holdfastd_objects INTERFACE LINKER:--wrap=epoll_wait,--wrap=pthread_mutex_init)
if(BUILD_TESTING)
  holdfast_test(stall_watch_test THREADED SOURCES stall_watch.cc tests/stall_watch_test.cc LINK holdfast_base)
  target_link_options(stall_watch_test PRIVATE LINKER:--wrap=epoll_wait)
  if(NOT HOLDFAST_SANITIZE)
    holdfast_test(own_heap_test SOURCES own_heap.cc tests/own_heap_test.cc LINK holdfast_base)
  endif()
  holdfast_test(crash_pause_test SOURCES crash_pause.cc tests/crash_pause_test.cc LINK holdfast_base)
  holdfast_test(renewal_test THREADED
    SOURCES authority_key.cc journal.cc openssl_at_exit.cc own_certificate.cc renewal.cc tests/renewal_test.cc
    LINK holdfast_core_commands holdfast_config holdfast_file_seal holdfast_pki PkgConfig::SYSTEMD)
  add_test(NAME exit_status_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/tests/exit_status_test.py
    $<TARGET_FILE:holdfastd> ${CMAKE_SOURCE_DIR}/packaging)
  set_tests_properties(exit_status_test PROPERTIES LABELS unit TIMEOUT 60)
endif()
