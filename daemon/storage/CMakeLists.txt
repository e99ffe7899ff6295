# Reads and writes the stored formats, for holdfastd and for the recovery commands.
pkg_check_modules(LIBARCHIVE REQUIRED IMPORTED_TARGET libarchive)
holdfast_library(holdfast_files LIGHT DIRECTORIES files LINK holdfast_proto holdfast_pki holdfast_config PkgConfig::LIBARCHIVE)
holdfast_library(holdfast_replica DIRECTORIES replica LINK holdfast_model sqlite3)
holdfast_library(holdfast_quorum_lun DIRECTORIES quorum LINK holdfast_core_quorum holdfast_iscsi holdfast_block holdfast_config holdfast_witness_client)

holdfast_test(file_keeper_test THREADED DIRECTORIES files/tests LINK holdfast_files)
holdfast_test(replica_test THREADED DIRECTORIES replica/tests LINK holdfast_replica)
