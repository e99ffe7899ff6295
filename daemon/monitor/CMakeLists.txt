# The resource monitor: a process that runs plug-ins. The library is separate so that tests can use its parts.
holdfast_library(holdfast_monitor_sweep LIGHT DIRECTORIES cleanup LINK holdfast_base)
holdfast_library(holdfast_monitor_lib DIRECTORIES . runtime plugin_test
  LINK holdfast_monitor_sweep holdfast_proto holdfast_sdk ${CMAKE_DL_LIBS})

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
