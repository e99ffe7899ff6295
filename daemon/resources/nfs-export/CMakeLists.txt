holdfast_plugin(nfs-export SOURCES grace.cc lock_holders.cc lock_keeper.cc nfs_export.cc LINK holdfast_fs_hooks holdfast_block)
holdfast_test(lock_holders_test SOURCES lock_holders.cc tests/lock_holders_test.cc LINK holdfast_base)
holdfast_cleanup(holdfast_fs_hooks)
