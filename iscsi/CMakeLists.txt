# Reservations and block I/O: libiscsi for iSCSI, SG_IO and io_uring for the kernel's SCSI disks, and NVMe.
pkg_check_modules(LIBISCSI REQUIRED IMPORTED_TARGET libiscsi)
pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)

holdfast_library(holdfast_iscsi DIRECTORIES scsi nvme transports probe LINK holdfast_block PkgConfig::LIBISCSI PkgConfig::LIBURING)
holdfast_library(holdfast_block LIGHT DIRECTORIES block LINK holdfast_gates PkgConfig::BLKID)
holdfast_test(disk_test DIRECTORIES block/tests LINK holdfast_block)
holdfast_test(nvme_test THREADED DIRECTORIES nvme/tests LINK holdfast_iscsi)

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
