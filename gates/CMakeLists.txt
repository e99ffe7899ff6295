# What the service and the monitor have to do with the kernel's shared disks: which one is meant, and its write gate. The module
# itself is kmod/.
holdfast_library(holdfast_gates SOURCES device_mapper.cc disk.cc disk_name.cc disk_size.cc drain.cc gate.cc grant.cc maps.cc multipath.cc partitions.cc LINK holdfast_base)
holdfast_test(disk_test SOURCES disk_test.cc LINK holdfast_gates)
