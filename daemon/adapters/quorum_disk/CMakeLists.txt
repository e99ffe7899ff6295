holdfast_library(holdfast_quorum_disk SOURCES open_lun.cc quorum_disk.cc lun_executor.cc local_lun.cc path_watch.cc quorum_format.cc
  LINK holdfast_core_quorum holdfast_core_configuration holdfast_iscsi holdfast_gates holdfast_config)
holdfast_test(quorum_disk_test THREADED SOURCES tests/quorum_disk_test.cc LINK holdfast_quorum_disk)
