# Programs that resources run: started so that they can be ended exactly. The monitor's sweep uses it, too.
holdfast_library(holdfast_program SOURCES action.cc command_line.cc command_note.cc output.cc process_tree.cc spawn.cc
  LINK holdfast_base holdfast_outside Threads::Threads)
# What the types that run programs are made of.
holdfast_library(holdfast_service SOURCES orphans.cc outside.cc service.cc service_end.cc LINK holdfast_program holdfast_sdk_cxx holdfast_outside)
holdfast_test(command_line_test SOURCES command_line_test.cc output_test.cc spawn_test.cc LINK holdfast_program)
