pkg_check_modules(LIBARCHIVE REQUIRED IMPORTED_TARGET libarchive)
holdfast_library(holdfast_file_archive
  SOURCES archive_entries.cc entry_writer.cc file_archive.cc file_flags.cc file_restore.cc file_scan.cc safe_paths.cc saved_files.cc
  LINK holdfast_base)
target_link_libraries(holdfast_file_archive PRIVATE PkgConfig::LIBARCHIVE OpenSSL::Crypto)
holdfast_library(holdfast_file_seal SOURCES file_seal.cc LINK holdfast_pki holdfast_config)
holdfast_library(holdfast_file_keeper SOURCES file_keeper.cc resource_files.cc LINK holdfast_proto holdfast_file_archive holdfast_file_seal)
target_link_libraries(holdfast_file_keeper PRIVATE Threads::Threads)
holdfast_test(file_keeper_test THREADED SOURCES file_keeper_test.cc resource_files_test.cc LINK holdfast_file_keeper)
