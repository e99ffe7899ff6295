# holdfast-dbus: the cluster API on D-Bus. A process of its own, so that the cluster service never depends on the bus.
holdfast_library(holdfast_dbus LIGHT DIRECTORIES . queries LINK holdfast_check holdfast_input holdfast_ocf PkgConfig::SYSTEMD Threads::Threads)
holdfast_program(holdfast-dbus LIGHT SOURCES main.cc LINK holdfast_dbus)
holdfast_test(dbus_feed_test DIRECTORIES tests LINK holdfast_dbus)
