# SCSI reservations and block I/O: libiscsi for iSCSI, SG_IO and io_uring for disks that the kernel attached.
pkg_check_modules(LIBISCSI REQUIRED IMPORTED_TARGET libiscsi)
pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)

holdfast_library(holdfast_iscsi
  SOURCES attachment.cc block_queue.cc clear_all.cc helper_process.cc helper_server.cc helper_spawner.cc capabilities.cc commands.cc decode.cc iscsi_transport.cc join.cc paths_lun.cc probe.cc reset.cc
          probe_print.cc scsi_lun.cc sense.cc sg_transport.cc signatures.cc
  LINK holdfast_base PkgConfig::LIBISCSI PkgConfig::LIBURING)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
