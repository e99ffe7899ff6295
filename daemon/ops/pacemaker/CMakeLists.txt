# Translates a Pacemaker configuration. The library makes no system calls.
find_package(EXPAT REQUIRED)
holdfast_library(holdfast_pacemaker LIGHT DIRECTORIES . cib LINK holdfast_model holdfast_config EXPAT::EXPAT)
holdfast_test(pacemaker_test DIRECTORIES tests LINK holdfast_pacemaker holdfast_core_commands
  DEFINE HOLDFAST_SHAPES="${CMAKE_CURRENT_SOURCE_DIR}/tests/shapes")
