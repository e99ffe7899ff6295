holdfast_library(holdfast_base SOURCES chore.cc clock.cc error.cc crc32c.cc doomed.cc fair_pool.cc file_io.cc helper.cc ids.cc lane.cc local_socket.cc locked_memory.cc nearest.cc process.cc process_table.cc read_file.cc saved_text.cc shell_word.cc thread_pool.cc time_units.cc utf8.cc version.cc)
# The upgrade tests replace this object file at link time.
set_source_files_properties(version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_test(base_test SOURCES base_test.cc file_io_test.cc helper_test.cc process_table_test.cc thread_pool_test.cc LINK holdfast_base)
