holdfast_library(holdfast_core SOURCES core.cc core_callbacks.cc core_status.cc authority.cc desk.cc maintenance.cc quorum_replacement.cc read_model.cc
  LINK holdfast_core_checkpoint holdfast_core_update holdfast_core_failover holdfast_core_commands holdfast_core_explain
       holdfast_core_status)
holdfast_test(read_model_test SOURCES read_model_test.cc LINK holdfast_core)
