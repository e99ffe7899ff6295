holdfast_plugin(volume-group SOURCES volume_group.cc lvm.cc LINK holdfast_volumes holdfast_storage)
holdfast_test(volumes_test SOURCES lvm.cc tests/volumes_test.cc LINK holdfast_volumes)
holdfast_cleanup(holdfast_volumes)
