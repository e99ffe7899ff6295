# Installation directories. The presets select the layout of the Debian package.
include(GNUInstallDirs)
set(HOLDFAST_UNIT_DIR lib/systemd/system CACHE STRING "Directory of the systemd units, absolute or relative to the prefix")
set(HOLDFAST_HELPER_DIR ${CMAKE_INSTALL_FULL_LIBEXECDIR}/holdfast)
set(HOLDFAST_PLUGIN_DIR ${CMAKE_INSTALL_FULL_LIBDIR}/holdfast/resources)
file(RELATIVE_PATH HOLDFAST_TEMPLATES_FROM_BINDIR ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_DATADIR}/holdfast/templates)
configure_file(${CMAKE_CURRENT_LIST_DIR}/build_config.h.in generated/build_config.h @ONLY)

# holdfast_configure_relocatable(INPUT OUTPUT DIRECTORY)
# Configures a pkg-config or CMake file that will be installed in the absolute DIRECTORY. The file can use @to_prefix@ (relative to
# DIRECTORY) and @includedir@ and @libdir@ (relative to the prefix), so it stays valid when the installation moves.
function(holdfast_configure_relocatable input output directory)
  cmake_path(RELATIVE_PATH CMAKE_INSTALL_PREFIX BASE_DIRECTORY ${directory} OUTPUT_VARIABLE to_prefix)
  file(RELATIVE_PATH includedir ${CMAKE_INSTALL_PREFIX} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
  file(RELATIVE_PATH libdir ${CMAKE_INSTALL_PREFIX} ${CMAKE_INSTALL_FULL_LIBDIR})
  configure_file(${input} ${output} @ONLY)
endfunction()

# holdfast_adapt_paths(FILE)
# Copies FILE to the current build directory, and replaces the paths of the Debian package with the paths of this build.
function(holdfast_adapt_paths file)
  file(READ ${file} text)
  # Placeholders keep a later replacement from matching the result of an earlier replacement.
  string(REPLACE @ @at@ text "${text}")
  string(REPLACE /usr/lib/holdfast/resources @HOLDFAST_PLUGIN_DIR@ text "${text}")
  string(REPLACE /usr/libexec/holdfast @HOLDFAST_HELPER_DIR@ text "${text}")
  string(REPLACE /usr/bin/holdfast @CMAKE_INSTALL_FULL_BINDIR@/holdfast text "${text}")
  string(REPLACE /usr/sbin/holdfastd @CMAKE_INSTALL_FULL_SBINDIR@/holdfastd text "${text}")
  string(REPLACE /usr/share/doc/holdfast @CMAKE_INSTALL_FULL_DOCDIR@ text "${text}")
  set(at @)
  file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
endfunction()

# holdfast_install_adapted(FILE <arguments of install(FILES)>)
function(holdfast_install_adapted file)
  holdfast_adapt_paths(${file})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${file} ${ARGN})
endfunction()
