# The linker takes inline functions, such as those of Asio, from these objects first. They need full optimization.
holdfast_program(holdfastd SOURCES holdfastd.cc asio_mutexes.cc openssl_at_exit.cc LINK holdfast_service)
# This source replaces a function of the C library, which must not be inlined into its callers.
set_source_files_properties(asio_mutexes.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_options(holdfastd_objects INTERFACE LINKER:--wrap=epoll_wait,--wrap=pthread_mutex_init)
holdfast_program(holdfast-monitor LIGHT SOURCES holdfast_monitor.cc LINK holdfast_check_probes holdfast_cleaners)
# The cleaners register themselves, so no symbol would pull them out of a static library.
target_link_libraries(holdfast-monitor_objects INTERFACE $<TARGET_OBJECTS:holdfast_cleaners>)
holdfast_program(holdfast-witness LIGHT SOURCES holdfast_witness.cc LINK holdfast_witness_server PkgConfig::SYSTEMD)
