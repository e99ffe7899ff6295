holdfast_library(holdfast_core_log SOURCES layout.cc lineage.cc record.cc salvage.cc LINK holdfast_core_database)
holdfast_test(core_log_test SOURCES log_test.cc LINK holdfast_core_log)
