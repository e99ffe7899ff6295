# Resource plug-ins. The interface is plain C (sdk/include); the project's own plug-ins use a thin C++ layer (sdk/cxx).
add_library(holdfast_sdk INTERFACE)
target_include_directories(holdfast_sdk INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/sdk/include)
holdfast_library(holdfast_sdk_cxx LIGHT SOURCES sdk/cxx/context.cc sdk/cxx/host.cc sdk/cxx/preflight.cc LINK holdfast_sdk holdfast_base)
target_include_directories(holdfast_sdk_cxx PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/sdk/cxx)
# What a plug-in from outside needs; its paths are relative, so that any prefix will do.
holdfast_configure_relocatable(sdk/holdfast-resource.pc.in holdfast-resource.pc ${CMAKE_INSTALL_FULL_DATAROOTDIR}/pkgconfig)
install(FILES sdk/include/holdfast/resource.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/holdfast COMPONENT sdk)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/holdfast-resource.pc DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/pkgconfig COMPONENT sdk)
install(DIRECTORY sdk/example DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT sdk)

# holdfast_plugin(TYPE SOURCES a.cc LINK x y): <TYPE>.so, which exports nothing but its table.
function(holdfast_plugin type)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(resource-${type} MODULE ${ARG_SOURCES})
  target_link_libraries(resource-${type} PRIVATE holdfast_flags holdfast_sdk_cxx ${ARG_LINK} Threads::Threads)
  target_link_options(resource-${type} PRIVATE -Wl,--version-script=${CMAKE_SOURCE_DIR}/daemon/resources/sdk/plugin.map ${HOLDFAST_PACKED_RELOCATIONS})
  set_target_properties(resource-${type} PROPERTIES PREFIX "" OUTPUT_NAME ${type}
    LIBRARY_OUTPUT_DIRECTORY ${HOLDFAST_PLUGIN_OUTPUT_DIRECTORY})
  holdfast_compile_as(resource-${type} LIGHT)
  add_dependencies(programs resource-${type})
  install(TARGETS resource-${type} LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}/holdfast/resources)
endfunction()

# holdfast_cleanup(LIBRARY...): links cleanup.cc of the calling directory into holdfast-monitor.
holdfast_library(holdfast_cleaners LIGHT TYPE OBJECT LINK holdfast_base)
function(holdfast_cleanup)
  target_sources(holdfast_cleaners PRIVATE cleanup.cc)
  target_link_libraries(holdfast_cleaners PUBLIC ${ARGN})
endfunction()

# One line for each resource type, in the order of docs/reference/properties.md.
set(types
  physical-disk
  md-mirror
  luks
  volume-group
  filesystem
  ip-address
  network-name
  nfs-export
  iscsi-target
  generic-program
  systemd-unit
  ocf-agent
  script
)
foreach(directory ${types} common)
  add_subdirectory(${directory})
endforeach()
list(TRANSFORM types REPLACE ".+" "#include \"resources/\\0/type.inc\"\n")
string(JOIN "" includes ${types})
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/resource_types.inc CONTENT "${includes}")
