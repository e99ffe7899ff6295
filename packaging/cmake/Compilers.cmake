# Refuses a compiler that is too old, before it prints pages of errors. clang builds only the fuzzers and the coverage report.
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CROSSCOMPILING)  # the arm64 tests have no newer cross compiler
  set(oldest_GNU 15)
endif()
foreach(language C CXX)
  set(compiler CMAKE_${language}_COMPILER)
  if(${compiler}_VERSION VERSION_LESS oldest_${${compiler}_ID})
    message(FATAL_ERROR "Cannot build with ${${compiler}}: its version is ${${compiler}_VERSION}, and Holdfast needs ${oldest_${${compiler}_ID}}. "
      "Put a newer compiler first in PATH, then remove ${CMAKE_BINARY_DIR} and build again.")
  endif()
endforeach()
