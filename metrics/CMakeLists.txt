# holdfast-metrics: the cluster for Prometheus. A process of its own, which asks the service as anybody may.
holdfast_library(holdfast_metrics LIGHT SOURCES exposition.cc failover_count.cc families.cc scrape_handler.cc source.cc
  LINK holdfast_client civetweb-cpp civetweb z Threads::Threads)
holdfast_program(holdfast-metrics LIGHT SOURCES main.cc LINK holdfast_metrics)
holdfast_test(metrics_test SOURCES metrics_test.cc LINK holdfast_metrics)
