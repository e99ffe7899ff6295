cmake_minimum_required(VERSION 4.4)
project(holdfast VERSION 0.5.0 LANGUAGES C CXX)

include(packaging/cmake/Compilers.cmake)
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# An installation, or a package, needs no tests.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
# Every program lands in one folder, so that tests and people find them: build/bin, build/lib/holdfast/resources.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(HOLDFAST_PLUGIN_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib/holdfast/resources)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

find_program(CCACHE ccache)
if(CCACHE)
  # Checkouts share the cache, so a debugger may show the sources of another checkout.
  # Unity sources contain absolute paths, so a unity build reuses only the objects of a checkout at the same path.
  # The sloppiness is what its manual asks for with precompiled headers.
  # The compiler's version identifies it. Its file may be a wrapper script, whose date is unrelated to the compiler.
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
    "CCACHE_COMPILERCHECK=%compiler% -v" ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
  add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fpch-preprocess>)
endif()

set(HOLDFAST_SANITIZE "" CACHE STRING "empty, address, thread or fuzzer")
option(BUILD_TESTING "Build the tests, which need GoogleTest and Boost.Context" ON)
option(CMAKE_UNITY_BUILD "Compile the sources of each target together, which makes a clean build much faster" ON)

include(CMakeDependentOption)
option(HOLDFAST_METRICS "Build holdfast-metrics, which needs CivetWeb" ON)
option(HOLDFAST_DBUS "Build holdfast-dbus" ON)
cmake_dependent_option(HOLDFAST_COCKPIT "Install the Cockpit page, which uses holdfast-dbus" ON HOLDFAST_DBUS OFF)

find_package(PkgConfig REQUIRED)
# Protobuf 22 and later need Abseil, which only their own CMake files link. Debian's Protobuf has no such files.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf MODULE REQUIRED)
endif()
find_package(OpenSSL REQUIRED)
find_package(fmt REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(BLKID REQUIRED IMPORTED_TARGET blkid)
pkg_check_modules(MOUNT REQUIRED IMPORTED_TARGET mount)
foreach(header asio.hpp CLI/CLI.hpp nlohmann/json.hpp toml++/toml.h ncurses.h sqlite3.h)
  string(MAKE_C_IDENTIFIER HOLDFAST_INCLUDE_${header} directory)
  find_path(${directory} ${header})
  if(NOT ${directory})
    message(FATAL_ERROR "Cannot find the header ${header}. Install its library, or add its prefix to CMAKE_PREFIX_PATH.")
  endif()
  include_directories(SYSTEM ${${directory}})
endforeach()
if(BUILD_TESTING)
  find_package(GTest REQUIRED)
  enable_testing()
endif()

include(packaging/cmake/Directories.cmake)
include(packaging/cmake/Flags.cmake)
include(packaging/cmake/Targets.cmake)

# tests/tidy/layers.py checks which directory may use which.
foreach(part base kmod iscsi netaddr fs-hooks daemon packaging)
  add_subdirectory(${part})
endforeach()
# Each heartbeat or database update runs through these targets.
set_property(TARGET holdfast_database holdfast_core_quorum holdfast_core_update holdfast_transport holdfast_runtime holdfastd_objects
  PROPERTY HOLDFAST_HOT ON)
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
