# Where things are installed, and the Debian package: cmake --install build/release, cpack -G DEB in build/release.
# Not lib/<triplet>: plug-in folders are written into configurations. The plug-ins install themselves (resources/).
set(libexec lib/holdfast)

foreach(program holdfastd)
  if(TARGET ${program})
    install(TARGETS ${program} RUNTIME DESTINATION sbin)
  endif()
endforeach()
if(TARGET holdfast)
  install(TARGETS holdfast RUNTIME DESTINATION bin)
endif()
foreach(program holdfast-monitor holdfast-dbus holdfast-metrics holdfast-alert)
  if(TARGET ${program})
    install(TARGETS ${program} RUNTIME DESTINATION ${libexec})
  endif()
endforeach()
install(DIRECTORY templates DESTINATION share/holdfast)
install(FILES holdfast.toml DESTINATION share/doc/holdfast RENAME holdfast.toml.sample)
install(FILES prometheus/holdfast.rules.yml prometheus/holdfast-dashboard.json DESTINATION share/doc/holdfast/prometheus)
# All of it: the pages lead to each other.
install(DIRECTORY ${CMAKE_SOURCE_DIR}/docs/ DESTINATION share/doc/holdfast FILES_MATCHING PATTERN "*.md" PATTERN "*.png")
# Where Ansible looks for roles.
install(DIRECTORY ansible/roles DESTINATION share/ansible)
set(manual ${CMAKE_CURRENT_BINARY_DIR}/holdfast.8)
add_custom_command(OUTPUT ${manual} DEPENDS holdfast-manual holdfast.8.in VERBATIM
  COMMAND holdfast-manual ${CMAKE_CURRENT_SOURCE_DIR}/holdfast.8.in > ${manual})
add_custom_target(manual ALL DEPENDS ${manual})
add_dependencies(end_to_end manual)  # the lab installs it with the rest
install(FILES ${manual} DESTINATION share/man/man8)
install(FILES holdfast.bash-completion DESTINATION share/bash-completion/completions RENAME holdfast)
# Absolute: systemd looks nowhere else, whatever the prefix.
set(HOLDFAST_UNIT_DIR /lib/systemd/system CACHE PATH "where systemd units go")
install(FILES holdfastd.service holdfast-dbus.service holdfast-metrics.service holdfast-alert.service holdfast-drill.service holdfast-drill.timer
  holdfast-backup.service holdfast-backup.timer
  DESTINATION ${HOLDFAST_UNIT_DIR})
install(FILES org.holdfast.Cluster1.conf DESTINATION share/dbus-1/system.d)
install(FILES org.holdfast.Cluster1.service DESTINATION share/dbus-1/system-services)
install(FILES org.holdfast.cluster.policy DESTINATION share/polkit-1/actions)
install(FILES holdfast.rules DESTINATION lib/udev/rules.d RENAME 90-holdfast.rules)
install(FILES holdfast.sysctl DESTINATION lib/sysctl.d RENAME 50-holdfast.conf)
install(FILES holdfast.tmpfiles DESTINATION lib/tmpfiles.d RENAME holdfast.conf)
install(FILES holdfast.needrestart DESTINATION /etc/needrestart/conf.d RENAME holdfast.conf)
# The kernel module as source: dkms builds it for each kernel of the machine, and signs it.
set(module_source src/holdfast-${PROJECT_VERSION})
configure_file(dkms.conf.in dkms.conf @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dkms.conf DESTINATION ${module_source})
install(DIRECTORY ${CMAKE_SOURCE_DIR}/kmod/ DESTINATION ${module_source}
  FILES_MATCHING PATTERN "*.c" PATTERN "*.h" PATTERN Kbuild PATTERN Makefile)

# Two packages: `cockpit-holdfast`, and `holdfast` with every other component.
set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
get_cmake_property(components COMPONENTS)
foreach(component ${components})
  string(TOUPPER ${component} component)
  set(CPACK_COMPONENT_${component}_GROUP cluster)
endforeach()
set(CPACK_COMPONENT_COCKPIT_GROUP cockpit)
set(CPACK_PACKAGE_NAME holdfast)
set(CPACK_PACKAGE_VENDOR Holdfast)
set(CPACK_PACKAGE_CONTACT "Holdfast developers <holdfast@example.org>")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_CLUSTER_PACKAGE_NAME holdfast)
set(CPACK_DEBIAN_CLUSTER_DESCRIPTION "failover cluster for disks, addresses and programs on shared storage")
set(CPACK_DEBIAN_CLUSTER_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_CLUSTER_PACKAGE_DEPENDS "systemd, passwd")
set(CPACK_DEBIAN_CLUSTER_PACKAGE_RECOMMENDS "dkms, pahole, e2fsprogs, util-linux")
set(CPACK_DEBIAN_CLUSTER_PACKAGE_SUGGESTS "cockpit-holdfast, fdisk, polkitd, xfsprogs, open-iscsi, openssh-client, lsscsi, sg3-utils, curl, snmp")
set(CPACK_DEBIAN_CLUSTER_PACKAGE_CONTROL_EXTRA
  ${CMAKE_CURRENT_SOURCE_DIR}/debian/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm ${CMAKE_CURRENT_SOURCE_DIR}/debian/postrm)

set(CPACK_DEBIAN_COCKPIT_PACKAGE_NAME cockpit-holdfast)
set(CPACK_DEBIAN_COCKPIT_DESCRIPTION "Holdfast clusters in Cockpit")
set(CPACK_DEBIAN_COCKPIT_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_COCKPIT_PACKAGE_DEPENDS "cockpit-bridge, holdfast (>= ${PROJECT_VERSION})")
include(CPack)

add_test(NAME packaging_test COMMAND python3 ${CMAKE_SOURCE_DIR}/tests/packaging/check.py ${CMAKE_CURRENT_SOURCE_DIR} ${manual} $<TARGET_FILE:holdfast>)
set_tests_properties(packaging_test PROPERTIES LABELS unit TIMEOUT 60)
