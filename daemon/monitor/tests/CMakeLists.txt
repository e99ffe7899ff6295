# A real holdfast-monitor driven over a socketpair, with plug-ins that misbehave and with the real ones.
set(test_plugins ${CMAKE_BINARY_DIR}/tests/plugins)
function(test_plugin name source)
  add_library(plugin-${name} MODULE ${source})
  target_link_libraries(plugin-${name} PRIVATE holdfast_flags holdfast_sdk Threads::Threads)
  target_compile_definitions(plugin-${name} PRIVATE ${ARGN})
  set_target_properties(plugin-${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name} LIBRARY_OUTPUT_DIRECTORY ${test_plugins})
  list(APPEND test_plugin_targets plugin-${name})
  set(test_plugin_targets ${test_plugin_targets} PARENT_SCOPE)
endfunction()
test_plugin(actor actor.cc)
test_plugin(floating actor.cc ACTOR_UNGUARDED)
test_plugin(wrong-abi bad_plugin.c BAD_ABI)
test_plugin(no-symbol bad_plugin.c BAD_SYMBOL)
test_plugin(no-entry bad_plugin.c BAD_ENTRY)
test_plugin(no-hold bad_plugin.c BAD_HOLD)
test_plugin(crashes bad_plugin.c BAD_CRASH)
test_plugin(hangs bad_plugin.c BAD_HANG)
test_plugin(wrong-name bad_plugin.c BAD_NAME)

add_library(holdfast_monitor_harness STATIC harness.cc)
holdfast_compile_as(holdfast_monitor_harness TEST)
target_link_libraries(holdfast_monitor_harness PUBLIC holdfast_monitor_lib holdfast_proto gtest)
target_compile_definitions(holdfast_monitor_harness PUBLIC
  MONITOR_PROGRAM="$<TARGET_FILE:holdfast-monitor>" TEST_PLUGINS="${test_plugins}"
  REAL_PLUGINS="${HOLDFAST_PLUGIN_OUTPUT_DIRECTORY}")

holdfast_test(monitor_test THREADED SOURCES monitor_test.cc failure_test.cc lease_test.cc ending_test.cc deadlock_test.cc plugin_test.cc reaper_test.cc start_queue_test.cc sweep_file_test.cc sweep_test.cc LINK holdfast_monitor_harness holdfast_monitor_sweep TIMEOUT 120
  DEPENDS holdfast-monitor ${test_plugin_targets})
add_library(no-address-delete MODULE no_address_delete.c)
set_target_properties(no-address-delete PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${test_plugins}/preload)
holdfast_test(resources_test THREADED SOURCES program_test.cc service_test.cc workers_test.cc address_test.cc LINK holdfast_monitor_harness holdfast_netaddr TIMEOUT 180
  DEFINE NO_ADDRESS_DELETE="$<TARGET_FILE:no-address-delete>"
  DEPENDS holdfast-monitor no-address-delete resource-generic-program resource-ip-address resource-ocf-agent resource-script)
holdfast_test(filesystem_test SOURCES filesystem_test.cc LINK holdfast_monitor_harness holdfast_fs_hooks holdfast_block TIMEOUT 180
  DEPENDS holdfast-monitor resource-filesystem resource-generic-program)
holdfast_test(nfs_export_test SLOW SOURCES nfs_export_test.cc LINK holdfast_monitor_harness TIMEOUT 180
  DEPENDS holdfast-monitor resource-nfs-export)
holdfast_test(physical_disk_test SOURCES physical_disk_test.cc LINK holdfast_monitor_harness holdfast_tgtd_target holdfast_iscsi TIMEOUT 180
  DEPENDS holdfast-monitor resource-physical-disk)
# Beside a systemd of its own, so it is not run directly.
holdfast_test(unit_test SLOW SOURCES unit_test.cc LINK holdfast_monitor_harness LAUNCHER ${CMAKE_CURRENT_SOURCE_DIR}/in_systemd.sh
  DEPENDS holdfast-monitor resource-systemd-unit)
set_tests_properties(unit_test PROPERTIES SKIP_RETURN_CODE 77)
