# Services of systemd, as the resource type systemd-unit and the sweep of the monitor handle them.
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
holdfast_library(holdfast_units SOURCES boot.cc bus.cc end.cc latch.cc needs.cc unit.cc words.cc
  LINK holdfast_outside holdfast_base PkgConfig::SYSTEMD Threads::Threads)
# What resources of any type run outside of their control groups; needs no connection to systemd.
holdfast_library(holdfast_outside SOURCES containers.cc control_group.cc engine_sockets.cc execs.cc freezer.cc hold.cc newborn.cc outside.cc outside_answer.cc outside_end.cc request.cc starting.cc who.cc
  LINK holdfast_base Threads::Threads)
holdfast_test(hold_test SOURCES hold_test.cc execs_test.cc LINK holdfast_outside)
holdfast_test(words_test SOURCES words_test.cc LINK holdfast_units)
holdfast_test(outside_test SLOW SOURCES outside_test.cc LINK holdfast_outside)
