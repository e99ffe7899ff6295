holdfast_plugin(filesystem SOURCES filesystem.cc health.cc mount_options.cc prepare.cc space.cc superblock.cc LINK holdfast_storage)
holdfast_test(mount_options_test SOURCES mount_options.cc space.cc superblock.cc DIRECTORIES tests LINK holdfast_storage)
holdfast_cleanup(holdfast_fs_hooks)
