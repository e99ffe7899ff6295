holdfast_library(holdfast_base DIRECTORIES . io packages process system text threads time LINK Threads::Threads)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/packaging/distributions.txt)
file(READ ${PROJECT_SOURCE_DIR}/packaging/distributions.txt table)
string(REGEX REPLACE " +" " " table "${table}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/distributions.inc CONTENT "R\"table(@table@)table\"\n" @ONLY)
# The upgrade tests replace this object file at link time.
set_source_files_properties(version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_test(base_test DIRECTORIES tests LINK holdfast_base)
holdfast_test(clock_step_test DIRECTORIES threads/tests LINK holdfast_base)
