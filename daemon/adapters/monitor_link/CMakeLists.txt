# What becomes of monitors is decided without system calls, so that the simulation runs it too.
holdfast_library(holdfast_monitor_pool SOURCES leftovers.cc monitor_link.cc monitor_pool.cc LINK holdfast_proto)
holdfast_library(holdfast_monitor_link SOURCES monitor_processes.cc spawn.cc state_folders.cc survivors.cc LINK holdfast_monitor_pool)
target_link_libraries(holdfast_monitor_link PRIVATE Threads::Threads)
holdfast_test(monitor_link_test THREADED SOURCES tests/leftovers_test.cc LINK holdfast_monitor_link holdfast_monitor_sweep
  DEFINE MONITOR_PROGRAM="$<TARGET_FILE:holdfast-monitor>"
  DEPENDS holdfast-monitor)
