holdfast_plugin(generic-program SOURCES generic_program.cc LINK holdfast_program)
