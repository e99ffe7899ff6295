# Functions that declare libraries, programs and tests. See docs/internals/building.md.

# One unity source per target, so that a new file never changes which other files are compiled together.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

# A compile profile is an optimization level with its precompiled headers.
#   FULL   the build type's level: the core, its drivers, the monitor and the simulation
#   LIGHT  -Os: the CLI, the plug-ins, and other code that is rarely run or mostly waits for the kernel
#   TEST   -O0: test code
set(HOLDFAST_FULL_OPTIONS "")
if(HOLDFAST_SANITIZE STREQUAL address)  # Without optimization, the simulation exceeds its time limits. Optimization turns the assertions off.
  set(HOLDFAST_FULL_OPTIONS -O1 -D_GLIBCXX_ASSERTIONS)
endif()
set(HOLDFAST_LIGHT_OPTIONS $<$<CONFIG:RelWithDebInfo>:-Os>)
set(HOLDFAST_TEST_OPTIONS -O0)

# Sources must still include the headers that they use: the clang builds do not use these.
function(holdfast_precompile profile)
  set(target holdfast_headers_${profile})
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/packaging/cmake/headers.cc)
  target_link_libraries(${target} PRIVATE holdfast_flags)
  target_compile_options(${target} PRIVATE ${HOLDFAST_${profile}_OPTIONS})
  target_precompile_headers(${target} PRIVATE <algorithm> <chrono> <condition_variable> <cstdint> <deque> <filesystem> <fstream> <functional>
    <map> <memory> <mutex> <optional> <set> <sstream> <string> <thread> <unordered_map> <vector> <expected> <fmt/core.h> ${ARGN})
endfunction()
holdfast_precompile(FULL)
holdfast_precompile(LIGHT <nlohmann/json.hpp>)
if(BUILD_TESTING)
  holdfast_precompile(TEST <gtest/gtest.h>)
endif()

# holdfast_compile_as(TARGET PROFILE)
function(holdfast_compile_as target profile)
  # CMake would choose -fPIE for an executable, and the compiler would then reject the precompiled headers.
  get_target_property(type ${target} TYPE)
  if(type STREQUAL EXECUTABLE)
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC)
  endif()
  target_compile_options(${target} PRIVATE ${HOLDFAST_${profile}_OPTIONS})
  target_precompile_headers(${target} REUSE_FROM holdfast_headers_${profile})
endfunction()

# holdfast_unity_groups(TARGET GROUP REGEX [GROUP REGEX ...])
# Splits a large target into several unity sources. A file joins the last group that matches its name, or else the group "other".
function(holdfast_unity_groups target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  set(groups other . ${ARGN})
  while(groups)
    list(POP_FRONT groups group pattern)
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "${pattern}")
    set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${group})
  endwhile()
endfunction()

# Programs that are never installed use the fastest linker.
find_program(MOLD mold)
if(MOLD AND NOT HOLDFAST_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  # The mold of Debian 13 cannot read the linker script with which GCC 16 adds libatomic.
  set(HOLDFAST_QUICK_LINK -fuse-ld=mold $<$<LINK_LANG_AND_ID:CXX,GNU>:-fno-link-libatomic> $<$<LINK_LANG_AND_ID:C,GNU>:-fno-link-libatomic>)
endif()

add_custom_target(programs)    # everything that is installed
add_custom_target(tsan_tests)  # the tests of code that has threads

# Appends the .cc files in ARG_DIRECTORIES to ARG_SOURCES, except the files with a main().
macro(holdfast_collect_sources)
  foreach(directory ${ARG_DIRECTORIES})
    file(GLOB found CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${directory}/*.cc)
    if(NOT found)
      message(FATAL_ERROR "${CMAKE_CURRENT_SOURCE_DIR}/${directory} has no sources")
    endif()
    list(FILTER found EXCLUDE REGEX "(^|[/_])main\\.cc$")
    list(APPEND ARG_SOURCES ${found})
  endforeach()
endmacro()

# holdfast_library(NAME [LIGHT] [DIRECTORIES a b] [SOURCES c.cc] LINK x y [TYPE OBJECT])
# Declares a library, static by default.
function(holdfast_library name)
  cmake_parse_arguments(ARG "LIGHT" "TYPE" "DIRECTORIES;SOURCES;LINK" TYPE STATIC ${ARGN})
  holdfast_collect_sources()
  add_library(${name} ${ARG_TYPE} ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC holdfast_flags ${ARG_LINK})
  if(ARG_LIGHT)
    holdfast_compile_as(${name} LIGHT)
  else()
    holdfast_compile_as(${name} FULL)
  endif()
endfunction()

# holdfast_program(NAME [LIGHT] SOURCES a.cc LINK x y)
# Declares an installed program. Its object files are the target NAME_objects, which the upgrade tests link again.
function(holdfast_program name)
  holdfast_library(${name}_objects ${ARGN} TYPE OBJECT)
  # Bind symbols at startup, so that a first call during a failover never reads a symbol table from disk.
  target_link_options(${name}_objects INTERFACE LINKER:-z,now)
  add_executable(${name})
  target_link_options(${name} PRIVATE ${HOLDFAST_PACKED_RELOCATIONS})
  target_link_libraries(${name} PRIVATE ${name}_objects)
  add_dependencies(programs ${name})
endfunction()

set(HOLDFAST_NATIVE_TESTS ${PROJECT_SOURCE_DIR}/tests/packaging/native-tests.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${HOLDFAST_NATIVE_TESTS})

# holdfast_test(NAME [THREADED] [SLOW] [LIGHT] DIRECTORIES tests | SOURCES tests/a_test.cc LINK x y [DEFINE A=1] [DEPENDS target] [LAUNCHER script] [TIMEOUT seconds])
# Declares a GoogleTest program and a CTest test of the same name. Does nothing if BUILD_TESTING is off.
# THREADED tests also run under the thread sanitizer. `./run unit` without arguments skips THREADED and SLOW tests.
function(holdfast_test name)
  if(NOT BUILD_TESTING)
    return()
  endif()
  cmake_parse_arguments(ARG "THREADED;SLOW;LIGHT" "TIMEOUT;LAUNCHER" "DIRECTORIES;SOURCES;LINK;DEFINE;DEPENDS" TIMEOUT 300 ${ARGN})
  holdfast_collect_sources()
  if(HOLDFAST_SANITIZE)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 5")
  endif()
  add_executable(${name} ${ARG_SOURCES})
  if(ARG_LIGHT)  # a test that runs for longer than it compiles
    holdfast_compile_as(${name} LIGHT)
  else()
    holdfast_compile_as(${name} TEST)
  endif()
  target_compile_definitions(${name} PRIVATE ${ARG_DEFINE})
  target_link_libraries(${name} PRIVATE holdfast_flags ${ARG_LINK} gtest gtest_main gmock Threads::Threads)
  target_link_options(${name} PRIVATE ${HOLDFAST_QUICK_LINK})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  if(ARG_DEPENDS)
    add_dependencies(${name} ${ARG_DEPENDS})
  endif()
  set(labels unit)
  if(ARG_THREADED)
    add_dependencies(tsan_tests ${name})
    list(APPEND labels adapters)
  endif()
  if(ARG_SLOW)
    list(APPEND labels slow)
  endif()
  file(STRINGS ${HOLDFAST_NATIVE_TESTS} native_program REGEX "^${name} ")
  if(native_program)
    list(APPEND labels native)
  endif()
  set(filter "")
  if(CMAKE_CROSSCOMPILING)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 5")
    file(STRINGS ${HOLDFAST_NATIVE_TESTS} native_cases REGEX "^${name}:")
    list(TRANSFORM native_cases REPLACE "^${name}:([^ ]+) .*" "\\1")
    list(JOIN native_cases : native_cases)
    set(filter --gtest_filter=-${native_cases})
  endif()
  add_test(NAME ${name} COMMAND ${ARG_LAUNCHER} ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${name}> ${filter})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS "${labels}")
  # A finding in a child process does not change the exit status. Some tests crash a plug-in on purpose.
  set_tests_properties(${name} PROPERTIES ENVIRONMENT_MODIFICATION TSAN_OPTIONS=string_append::atexit_sleep_ms=0
    FAIL_REGULAR_EXPRESSION "WARNING: ThreadSanitizer;ERROR: AddressSanitizer: [a-z-]*(use-after|buffer-)")
endfunction()
