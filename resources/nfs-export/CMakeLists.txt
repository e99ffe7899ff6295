holdfast_plugin(nfs-export SOURCES grace.cc lock_holders.cc lock_keeper.cc nfs_export.cc LINK holdfast_fs_hooks holdfast_gates)
holdfast_test(lock_holders_test SOURCES lock_holders.cc lock_holders_test.cc LINK holdfast_base)
