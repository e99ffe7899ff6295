# The holdfast command. Everything is in a library, so that tests run whole command lines without a process.
holdfast_library(holdfast_cli LIGHT DIRECTORIES . common cluster config_files db disk import objects prepare setup status
  LINK ncursesw tinfo holdfast_check holdfast_alerts holdfast_names holdfast_files holdfast_replica holdfast_input holdfast_pacemaker)
# Only the sources of "parser" include CLI11.
holdfast_unity_groups(holdfast_cli parser "^(verbs_|complete|manual|run)" setup "^(cluster|disk)/" import "^import/" prepare "^prepare/" hosts "^setup/"
  config_files "^config_files/")
add_executable(holdfast-manual manual_main.cc)  # runs when the manual page is built, and is not installed
target_link_libraries(holdfast-manual PRIVATE holdfast_cli)
holdfast_compile_as(holdfast-manual LIGHT)
holdfast_program(holdfast LIGHT SOURCES main.cc LINK holdfast_cli)
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
