# holdfast-dbus: the cluster API on D-Bus. A process of its own, so that the cluster service never depends on the bus.
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
holdfast_library(holdfast_dbus LIGHT
  SOURCES as_user.cc calls.cc database.cc feed.cc mailbox.cc methods.cc model.cc objects.cc polkit.cc
  LINK holdfast_cli holdfast_core_properties PkgConfig::SYSTEMD Threads::Threads)
holdfast_program(holdfast-dbus LIGHT SOURCES main.cc LINK holdfast_dbus)
holdfast_test(dbus_feed_test SOURCES feed_test.cc LINK holdfast_dbus)
