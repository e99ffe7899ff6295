holdfast_plugin(systemd-unit SOURCES inspector.cc package_update.cc preflight.cc processes.cc service_needs.cc systemd_unit.cc timer.cc
  LINK holdfast_units holdfast_program)
holdfast_cleanup(holdfast_units)
