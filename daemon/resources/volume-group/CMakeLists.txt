# What is active of a volume group, and how that ends: the monitor's sweep uses it, too.
holdfast_library(holdfast_volumes SOURCES volumes.cc LINK holdfast_base)
holdfast_plugin(volume-group SOURCES volume_group.cc lvm.cc LINK holdfast_volumes holdfast_block)
holdfast_test(volumes_test SOURCES lvm.cc tests/volumes_test.cc LINK holdfast_volumes)
holdfast_cleanup(holdfast_volumes)
