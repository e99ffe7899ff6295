holdfast_plugin(generic-program SOURCES generic_program.cc notify_socket.cc LINK holdfast_program)
