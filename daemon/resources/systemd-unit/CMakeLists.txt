holdfast_plugin(systemd-unit SOURCES preflight.cc systemd_unit.cc timer.cc LINK holdfast_units holdfast_program)
holdfast_cleanup(holdfast_units)
