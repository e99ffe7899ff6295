# How a disk is taken, for the simulator too.
holdfast_library(holdfast_disk LIGHT SOURCES acquire.cc exercise.cc retry.cc LINK holdfast_iscsi)
target_include_directories(holdfast_disk INTERFACE ${CMAKE_SOURCE_DIR}/daemon/resources/physical-disk)
holdfast_plugin(physical-disk SOURCES physical_disk.cc left_mounts.cc lun_worker.cc nvme_disk.cc reset_wait.cc LINK holdfast_disk holdfast_fs_hooks holdfast_block)
holdfast_test(retry_test SOURCES tests/retry_test.cc tests/acquire_test.cc LINK holdfast_disk)
holdfast_test(exercise_test SLOW SOURCES tests/exercise_test.cc LINK holdfast_disk holdfast_tgtd_target)
holdfast_test(arrays_test SLOW SOURCES tests/arrays_test.cc LINK holdfast_disk holdfast_tgtd_target)
holdfast_cleanup(holdfast_block)
