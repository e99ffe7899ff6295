holdfast_plugin(nfs-export SOURCES clients.cc grace.cc lock_holders.cc lock_tracker.cc nfs_export.cc v4_clients.cc LINK holdfast_fs_hooks holdfast_block sqlite3)
holdfast_test(lock_holders_test SOURCES clients.cc lock_holders.cc v4_clients.cc DIRECTORIES tests LINK holdfast_fs_hooks sqlite3)
holdfast_cleanup(holdfast_fs_hooks)
