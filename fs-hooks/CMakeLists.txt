# Mounts, who holds them, and dismounting that always ends.
holdfast_library(holdfast_fs_hooks SOURCES above.cc device_tag.cc dismount.cc etab.cc exports.cc fstab.cc hidden.cc holders.cc inject.cc mount_calls.cc mounts.cc place.cc superblock.cc take.cc LINK holdfast_base)
holdfast_test(fs_hooks_test SOURCES fs_hooks_test.cc device_tag_test.cc LINK holdfast_fs_hooks)
