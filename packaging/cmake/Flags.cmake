# Compiler and linker flags that all targets share. The presets add -Werror.

add_library(holdfast_flags INTERFACE)
target_link_libraries(holdfast_flags INTERFACE fmt::fmt)
target_compile_options(holdfast_flags INTERFACE -Wall -Wextra -fno-strict-aliasing
  $<$<COMPILE_LANGUAGE:CXX>:-Wno-missing-field-initializers>
  # gcc 12 sees ghosts in std::string operator+ (its bug 105651); clang, which builds the fuzzers, looks for the same errors.
  "$<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-array-bounds;-Wno-restrict;-Wno-stringop-overflow;-Wno-stringop-overread>")
# With -fPIC, GCC otherwise inlines no exported function, because another library could replace it.
target_compile_options(holdfast_flags INTERFACE -fno-semantic-interposition)
# holdfastd and the monitor are locked in memory. GCC may enlarge code by inlining only in a target with the property HOLDFAST_HOT.
set(is_cold $<NOT:$<BOOL:$<TARGET_PROPERTY:HOLDFAST_HOT>>>)
target_compile_options(holdfast_flags INTERFACE
  "$<$<AND:${is_cold},$<COMPILE_LANG_AND_ID:CXX,GNU>>:--param=inline-unit-growth=0;--param=large-unit-insns=0>")
# Some linkers add an obsolete hash section by default.
target_link_options(holdfast_flags INTERFACE LINKER:--hash-style=gnu)
# Packed relocations make the locked programs smaller too. The loader reads them since glibc 2.36.
include(CheckSymbolExists)
check_symbol_exists(DT_RELR elf.h HOLDFAST_HAS_RELR)
set(HOLDFAST_PACKED_RELOCATIONS $<$<BOOL:${HOLDFAST_HAS_RELR}>:LINKER:-z,pack-relative-relocs>)
if(CMAKE_UNITY_BUILD)
  # GCC takes the included sources for headers, and would warn about each member of a file-local type.
  target_compile_options(holdfast_flags INTERFACE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
endif()
# Asio picks aligned_alloc or operator new by what was included before it: without this, sources of one program disagree
# and free what the other kind allocated.
target_compile_definitions(holdfast_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:ASIO_DISABLE_STD_ALIGNED_ALLOC>)
# A macro that configures a header belongs here: in a unity build, an earlier source may already have included the header.
target_compile_definitions(holdfast_flags INTERFACE SD_JOURNAL_SUPPRESS_LOCATION ZLIB_CONST)
if(fmt_VERSION VERSION_GREATER_EQUAL 12)  # <fmt/core.h> no longer declares fmt::format by default
  target_compile_definitions(holdfast_flags INTERFACE FMT_DEPRECATED_HEAVY_CORE)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)  # fused multiply-add rounds differently, which would change simulated histories
  target_compile_options(holdfast_flags INTERFACE -ffp-contract=off)
endif()
target_include_directories(holdfast_flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/daemon ${CMAKE_BINARY_DIR}/generated)
# The nodes' libstdc++ is older than the compiler, so each program and plug-in carries the parts that it uses. The distribution's C++ libraries
# still load the nodes' libstdc++. A program exports no symbol, so that those libraries never call a mixture of the two.
if(NOT HOLDFAST_SANITIZE)
  target_link_options(holdfast_flags INTERFACE $<$<LINK_LANGUAGE:CXX>:-static-libstdc++>
    $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:LINKER:--version-script=${CMAKE_CURRENT_LIST_DIR}/program.map>)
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
  target_compile_options(holdfast_flags INTERFACE "$<$<CONFIG:RelWithDebInfo>:-ffunction-sections;-fdata-sections>")
  target_link_options(holdfast_flags INTERFACE $<$<CONFIG:RelWithDebInfo>:LINKER:--gc-sections>)
endif()
