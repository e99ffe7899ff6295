# SCSI reservations and block I/O: libiscsi for iSCSI, SG_IO and io_uring for disks that the kernel attached.
pkg_check_modules(LIBISCSI REQUIRED IMPORTED_TARGET libiscsi)
pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)

holdfast_library(holdfast_iscsi DIRECTORIES scsi transports probe LINK holdfast_block PkgConfig::LIBISCSI PkgConfig::LIBURING)
holdfast_library(holdfast_block DIRECTORIES block LINK holdfast_gates PkgConfig::BLKID)
holdfast_test(disk_test DIRECTORIES block/tests LINK holdfast_block)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
