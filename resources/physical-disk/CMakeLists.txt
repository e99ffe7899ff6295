# How a disk is taken, for the simulator too.
holdfast_library(holdfast_disk SOURCES acquire.cc exercise.cc patience.cc LINK holdfast_iscsi)
target_include_directories(holdfast_disk INTERFACE ${CMAKE_SOURCE_DIR}/resources/physical-disk)
holdfast_plugin(physical-disk SOURCES physical_disk.cc left_mounts.cc lun_worker.cc LINK holdfast_disk holdfast_fs_hooks holdfast_gates)
holdfast_test(patience_test SOURCES patience_test.cc acquire_test.cc LINK holdfast_disk)
holdfast_test(exercise_test SLOW SOURCES exercise_test.cc LINK holdfast_disk holdfast_tgtd_target)
