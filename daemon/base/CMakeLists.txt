holdfast_library(holdfast_base SOURCES clock.cc error.cc crc32c.cc doomed.cc fair_pool.cc ids.cc lane.cc local_socket.cc nearest.cc process.cc process_table.cc read_file.cc saved_text.cc shell_word.cc time_units.cc utf8.cc version.cc)
holdfast_test(base_test SOURCES base_test.cc LINK holdfast_base)
