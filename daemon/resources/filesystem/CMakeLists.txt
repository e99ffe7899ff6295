holdfast_plugin(filesystem SOURCES filesystem.cc health.cc mount_options.cc prepare.cc LINK holdfast_storage)
holdfast_test(mount_options_test SOURCES mount_options.cc tests/mount_options_test.cc LINK holdfast_base)
holdfast_cleanup(holdfast_fs_hooks)
