# How a target is made and ended: the monitor's sweep ends one, too.
holdfast_library(holdfast_lio LIGHT SOURCES lio.cc LINK holdfast_base)
holdfast_plugin(iscsi-target SOURCES iscsi_target.cc units.cc LINK holdfast_lio holdfast_storage)
holdfast_test(units_test SOURCES units.cc tests/units_test.cc tests/lio_test.cc LINK holdfast_lio)
holdfast_cleanup(holdfast_lio)
