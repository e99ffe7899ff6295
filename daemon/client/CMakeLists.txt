# libholdfast: the cluster API for applications and the holdfast command.
holdfast_library(holdfast_client LIGHT SOURCES client.cc elsewhere.cc api_json.cc LINK holdfast_codes holdfast_config holdfast_pki holdfast_block)
target_include_directories(holdfast_client PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/include)
holdfast_test(client_test THREADED SOURCES tests/client_test.cc LINK holdfast_client)

# The installed shared library has a stable C interface, and a C++ header on top of it.
if(NOT HOLDFAST_SANITIZE)
  add_library(holdfast_shared SHARED c_api.cc)
  target_link_libraries(holdfast_shared PRIVATE holdfast_flags holdfast_client)
  set_target_properties(holdfast_shared PROPERTIES OUTPUT_NAME holdfast VERSION ${PROJECT_VERSION} SOVERSION 0 CXX_VISIBILITY_PRESET hidden
    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
  target_link_options(holdfast_shared PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/library.map)
  add_dependencies(programs holdfast_shared)
  holdfast_configure_relocatable(holdfast.pc.in holdfast.pc ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig)
  holdfast_configure_relocatable(HoldfastConfig.cmake.in HoldfastConfig.cmake ${CMAKE_INSTALL_FULL_LIBDIR}/cmake/Holdfast)
  install(TARGETS holdfast_shared LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT api)
  install(FILES include/holdfast/cluster.h include/holdfast/cluster.hpp DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/holdfast COMPONENT api)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT api)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/HoldfastConfig.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/Holdfast COMPONENT api)
  install(DIRECTORY examples/ DESTINATION ${CMAKE_INSTALL_DOCDIR}/api COMPONENT api)
endif()
