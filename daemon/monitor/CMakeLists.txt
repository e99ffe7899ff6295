# The resource monitor: a process that runs plug-ins. The library is separate so that tests can use its parts.
holdfast_library(holdfast_monitor_frames SOURCES frames.cc start_queue.cc LINK holdfast_base holdfast_proto)
# Apart, since the simulation sweeps too.
holdfast_library(holdfast_monitor_sweep SOURCES ledger.cc sweep.cc sweep_file.cc LINK holdfast_base)
holdfast_library(holdfast_monitor_lib
  SOURCES conformance.cc context.cc culprit.cc event_watch.cc exercise_disk.cc findings.cc host_glue.cc look.cc main_loop.cc monitor.cc plugin.cc preflight.cc question.cc reaper.cc resource.cc resource_end.cc
          siblings.cc sweep_folders.cc sweep_processes.cc threads.cc trial.cc watchdog.cc
  LINK holdfast_monitor_frames holdfast_monitor_sweep holdfast_proto holdfast_netaddr holdfast_fs_hooks holdfast_gates holdfast_program holdfast_volumes holdfast_lio holdfast_units holdfast_disk holdfast_sdk Threads::Threads)
target_link_libraries(holdfast_monitor_lib PUBLIC ${CMAKE_DL_LIBS})
holdfast_program(holdfast-monitor SOURCES main.cc LINK holdfast_monitor_lib)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
