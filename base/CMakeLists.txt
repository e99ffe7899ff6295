holdfast_library(holdfast_base DIRECTORIES . io process text threads time LINK Threads::Threads)
# The upgrade tests replace this object file at link time.
set_source_files_properties(version.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
holdfast_test(base_test DIRECTORIES tests LINK holdfast_base)
