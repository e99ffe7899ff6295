holdfast_library(holdfast_fs_hooks LIGHT DIRECTORIES mounts nfs dismount LINK holdfast_base PkgConfig::BLKID PkgConfig::MOUNT)
holdfast_test(fs_hooks_test DIRECTORIES tests LINK holdfast_fs_hooks)
