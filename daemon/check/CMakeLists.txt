# Validation. README.md shows which process runs which part.
holdfast_library(holdfast_check LIGHT DIRECTORIES report host cluster LINK holdfast_ops holdfast_netaddr holdfast_fs_hooks)
holdfast_library(holdfast_check_node LIGHT DIRECTORIES node LINK holdfast_model holdfast_files holdfast_journal holdfast_block holdfast_netaddr)
holdfast_test(platform_test DIRECTORIES node/tests LINK holdfast_check_node)
holdfast_library(holdfast_check_probes LIGHT DIRECTORIES probes LINK holdfast_monitor_lib holdfast_disk holdfast_block holdfast_netaddr)
