# Code that several resource types share.
holdfast_library(holdfast_containers LIGHT DIRECTORIES containers containers/clients LINK holdfast_base)
holdfast_library(holdfast_program LIGHT DIRECTORIES process LINK holdfast_containers holdfast_sdk_cxx)
holdfast_library(holdfast_units LIGHT DIRECTORIES systemd LINK holdfast_containers PkgConfig::SYSTEMD)
holdfast_library(holdfast_volumes LIGHT DIRECTORIES mapped LINK holdfast_base)
holdfast_library(holdfast_storage LIGHT DIRECTORIES storage LINK holdfast_sdk_cxx holdfast_fs_hooks holdfast_block)

holdfast_test(hold_test SOURCES containers/tests/hold_test.cc containers/tests/execs_test.cc LINK holdfast_containers)
holdfast_test(outside_test SLOW SOURCES containers/tests/outside_test.cc LINK holdfast_containers)
holdfast_test(command_line_test DIRECTORIES process/tests LINK holdfast_program)
holdfast_test(words_test DIRECTORIES systemd/tests LINK holdfast_units)
holdfast_cleanup(holdfast_program)
