# Shared by the resource types that use a block device.
holdfast_library(holdfast_storage SOURCES provided_device.cc LINK holdfast_sdk_cxx holdfast_fs_hooks holdfast_gates)
