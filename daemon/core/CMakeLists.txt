# The core: pure, single-threaded, deterministic. One folder a manager.
holdfast_library(holdfast_core_database SOURCES database/tree.cc database/nodes.cc database/access.cc database/refusal.cc LINK holdfast_proto)
holdfast_test(core_database_test SOURCES database/tree_test.cc database/access_test.cc LINK holdfast_core_database)

foreach(part properties failover commands configuration explain status membership quorum update log checkpoint cluster)
  add_subdirectory(${part})
endforeach()
