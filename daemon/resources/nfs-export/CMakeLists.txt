holdfast_plugin(nfs-export SOURCES clients.cc grace.cc lock_holders.cc lock_tracker.cc nfs_export.cc LINK holdfast_fs_hooks holdfast_block)
holdfast_test(lock_holders_test SOURCES clients.cc lock_holders.cc DIRECTORIES tests LINK holdfast_fs_hooks)
holdfast_cleanup(holdfast_fs_hooks)
