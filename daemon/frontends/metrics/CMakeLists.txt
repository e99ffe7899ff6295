# holdfast-metrics: the cluster for Prometheus. A process of its own, which asks the service as anybody may.
find_library(HOLDFAST_CIVETWEB civetweb-cpp)
if(NOT HOLDFAST_CIVETWEB)
  message(FATAL_ERROR "Cannot build holdfast-metrics: CivetWeb is missing. Install it, or configure with -DHOLDFAST_METRICS=OFF.")
endif()
holdfast_library(holdfast_metrics LIGHT DIRECTORIES . LINK holdfast_client civetweb-cpp civetweb z Threads::Threads)
holdfast_program(holdfast-metrics LIGHT SOURCES main.cc LINK holdfast_metrics)
holdfast_test(metrics_test DIRECTORIES tests LINK holdfast_metrics)
