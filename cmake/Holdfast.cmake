# Flags and helpers that all parts share.

add_library(holdfast_flags INTERFACE)
target_compile_options(holdfast_flags INTERFACE -Wall -Wextra -Werror -fno-strict-aliasing
  $<$<COMPILE_LANGUAGE:CXX>:-Wno-missing-field-initializers>
  # gcc 12 sees ghosts in std::string operator+ (its bug 105651); clang, which builds the fuzzers, looks for the same errors.
  "$<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-array-bounds;-Wno-restrict;-Wno-stringop-overflow;-Wno-stringop-overread>")
# Asio picks aligned_alloc or operator new by what was included before it: without this, sources of one program disagree
# and free what the other kind allocated.
target_compile_definitions(holdfast_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:ASIO_DISABLE_STD_ALIGNED_ALLOC>)
target_include_directories(holdfast_flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/daemon ${CMAKE_BINARY_DIR}/generated)
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 17)
  # It has coroutines, but does not set the macro that GCC's header asks for.
  target_compile_definitions(holdfast_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:__cpp_impl_coroutine=201902L>)
endif()
if(HOLDFAST_SANITIZE STREQUAL "address")
  target_compile_options(holdfast_flags INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
    -Wno-maybe-uninitialized)  # gcc 12 sees ghosts in <regex> when it instruments
  target_link_options(holdfast_flags INTERFACE -fsanitize=address,undefined)
elseif(HOLDFAST_SANITIZE STREQUAL "fuzzer")
  # clang; every library counts its edges, and only the fuzzers (tests/fuzz) link libFuzzer's main.
  target_compile_options(holdfast_flags INTERFACE -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
    -fno-omit-frame-pointer)
  target_link_options(holdfast_flags INTERFACE -fsanitize=address,undefined)
elseif(HOLDFAST_SANITIZE STREQUAL "thread")
  # Asio's fences are invisible to the sanitizer, which the compiler warns about; its mutexes order what matters.
  target_compile_options(holdfast_flags INTERFACE -fsanitize=thread -fno-omit-frame-pointer -Wno-tsan)
  target_link_options(holdfast_flags INTERFACE -fsanitize=thread)
else()
  # Service and monitor are locked in memory as a whole, so they carry no function that they never call.
  target_compile_options(holdfast_flags INTERFACE $<$<CONFIG:RelWithDebInfo>:-ffunction-sections>)
  target_link_options(holdfast_flags INTERFACE $<$<CONFIG:RelWithDebInfo>:LINKER:--gc-sections>)
endif()

# The standard headers that nearly every source includes are compiled once, which saves about a second for each. They are no reason to
# leave an include out: `./run lint` and the fuzzers compile without them. Tests are position independent in another way than
# libraries, so they have their own.
# For tests, some of which do much, and for what only a person waits for: a third less to compile.
set(HOLDFAST_LIGHT_OPTIONS $<$<CONFIG:RelWithDebInfo>:-O1>)
set(HOLDFAST_HEADERS <algorithm> <cstdint> <functional> <map> <memory> <optional> <set> <sstream> <string> <unordered_map> <vector> <tl/expected.hpp>)
add_library(holdfast_headers OBJECT ${CMAKE_SOURCE_DIR}/cmake/headers.cc)
target_precompile_headers(holdfast_headers PRIVATE ${HOLDFAST_HEADERS})
target_link_libraries(holdfast_headers PRIVATE holdfast_flags)
# Compilers refuse a precompiled header beside another -O than its own.
add_library(holdfast_light_headers OBJECT ${CMAKE_SOURCE_DIR}/cmake/headers.cc)
target_precompile_headers(holdfast_light_headers PRIVATE ${HOLDFAST_HEADERS})
target_link_libraries(holdfast_light_headers PRIVATE holdfast_flags)
target_compile_options(holdfast_light_headers PRIVATE ${HOLDFAST_LIGHT_OPTIONS})
add_library(holdfast_test_headers OBJECT ${CMAKE_SOURCE_DIR}/cmake/headers.cc)
target_precompile_headers(holdfast_test_headers PRIVATE ${HOLDFAST_HEADERS} <gtest/gtest.h>)
target_link_libraries(holdfast_test_headers PRIVATE holdfast_flags)
target_compile_options(holdfast_test_headers PRIVATE -fPIE ${HOLDFAST_LIGHT_OPTIONS})
set_target_properties(holdfast_test_headers PROPERTIES POSITION_INDEPENDENT_CODE OFF)

# A small change of the core links some fifty programs anew. Those that no package has take the quickest linker.
find_program(MOLD mold)
if(MOLD AND NOT HOLDFAST_SANITIZE)
  set(HOLDFAST_QUICK_LINK -fuse-ld=mold)
endif()

# Upgrade tests run programs that speak the versions of the next release and of the one after it. They are the same
# objects, with this one source compiled anew: HOLDFAST_VERSION_OFFSET is the distance.
foreach(offset 1 2)
  add_library(holdfast_version_${offset} OBJECT ${CMAKE_SOURCE_DIR}/daemon/base/version.cc)
  target_link_libraries(holdfast_version_${offset} PRIVATE holdfast_flags)
  target_compile_definitions(holdfast_version_${offset} PRIVATE HOLDFAST_VERSION_OFFSET=${offset})
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/next-${offset})
  file(CREATE_LINK ${CMAKE_BINARY_DIR}/lib ${CMAKE_BINARY_DIR}/next-${offset}/lib SYMBOLIC)
endforeach()

# Everything that the tests in namespaces and in virtual machines run: `./run test` begins them when this is built.
add_custom_target(end_to_end)
# What a package has.
add_custom_target(programs)

# holdfast_library(NAME SOURCES a.cc b.cc LINK x y [LIGHT]): a static library of one layer; LIGHT: compiled like tests.
function(holdfast_library name)
  cmake_parse_arguments(ARG "LIGHT" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  target_link_libraries(${name} PUBLIC holdfast_flags ${ARG_LINK})
  if(ARG_LIGHT)
    target_compile_options(${name} PRIVATE ${HOLDFAST_LIGHT_OPTIONS})
    target_precompile_headers(${name} REUSE_FROM holdfast_light_headers)
  else()
    target_precompile_headers(${name} REUSE_FROM holdfast_headers)
  endif()
endfunction()

# holdfast_program(NAME SOURCES a.cc LINK x y): a program, built into build/bin; and as the next releases, into
# build/next-1/bin and build/next-2/bin.
function(holdfast_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${name}_objects OBJECT ${ARG_SOURCES})
  target_link_libraries(${name}_objects PUBLIC holdfast_flags ${ARG_LINK})
  target_precompile_headers(${name}_objects REUSE_FROM holdfast_headers)
  # Bound at the start: no first call, which may come in a failover, reads the symbol tables of libraries from the disk.
  target_link_options(${name}_objects INTERFACE LINKER:-z,now)
  add_executable(${name})
  target_link_libraries(${name} PRIVATE ${name}_objects)
  add_dependencies(end_to_end ${name})
  add_dependencies(programs ${name})
  if(HOLDFAST_SANITIZE)
    return()
  endif()
  foreach(offset 1 2)
    # The linker takes the version from the object and leaves the library's alone.
    add_executable(${name}-next-${offset} $<TARGET_OBJECTS:holdfast_version_${offset}>)
    target_link_libraries(${name}-next-${offset} PRIVATE ${name}_objects)
    target_link_options(${name}-next-${offset} PRIVATE ${HOLDFAST_QUICK_LINK})
    set_target_properties(${name}-next-${offset} PROPERTIES OUTPUT_NAME ${name}
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/next-${offset}/bin)
    add_dependencies(end_to_end ${name}-next-${offset})
  endforeach()
endfunction()

# What the thread sanitizer is for: the tests of everything that has threads.
add_custom_target(tsan_tests)

# holdfast_test(NAME SOURCES a_test.cc LINK x y [TIMEOUT seconds] [THREADED]): one GoogleTest program = one ctest test,
# label "unit"; THREADED: also label "adapters".
function(holdfast_test name)
  cmake_parse_arguments(ARG "THREADED" "TIMEOUT" "SOURCES;LINK" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)  # only what hangs: a busy machine is no error
  endif()
  if(HOLDFAST_SANITIZE)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 5")
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE holdfast_flags ${ARG_LINK} gtest gtest_main gmock Threads::Threads)
  target_precompile_headers(${name} REUSE_FROM holdfast_test_headers)
  target_compile_options(${name} PRIVATE ${HOLDFAST_LIGHT_OPTIONS})
  target_link_options(${name} PRIVATE ${HOLDFAST_QUICK_LINK})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS unit)
  if(ARG_THREADED)
    add_dependencies(tsan_tests ${name})
    set_tests_properties(${name} PROPERTIES LABELS "unit;adapters")
  endif()
endfunction()
