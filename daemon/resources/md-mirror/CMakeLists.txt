holdfast_library(holdfast_mirror SOURCES halves.cc mdadm.cc LINK holdfast_block)
holdfast_plugin(md-mirror SOURCES md_mirror.cc LINK holdfast_mirror)
holdfast_test(halves_test DIRECTORIES tests LINK holdfast_mirror)
holdfast_cleanup(holdfast_mirror)
