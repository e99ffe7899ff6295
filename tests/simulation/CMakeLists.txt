# The whole cluster in virtual time.
find_package(Boost REQUIRED COMPONENTS context)
holdfast_library(holdfast_simulated_lun SOURCES logical_unit.cc nvme_unit.cc immediate_lun.cc LINK holdfast_quorum_disk)
target_include_directories(holdfast_simulated_lun PUBLIC ${CMAKE_SOURCE_DIR}/tests)
holdfast_library(holdfast_simulation SOURCES scheduler.cc fibre.cc process.cc target.cc transport.cc nvme_host.cc network.cc uplinks.cc machine.cc
  write_gate.cc monitor.cc monitors.cc plugins.cc node_host.cc power_switch.cc checker.cc quorum_watch.cc conformance.cc cluster_image.cc client.cc world.cc plan.cc scenes.cc administrator.cc procedures.cc world_disasters.cc world_nvme.cc driver.cc history.cc scenario.cc diagram.cc LINK holdfast_simulated_lun holdfast_core holdfast_model holdfast_runtime holdfast_transport holdfast_quorum_disk holdfast_monitor_lib holdfast_monitor_sweep holdfast_disk holdfast_sdk_cxx Boost::context)
add_executable(holdfast-sim main.cc daily_history.cc fencing_history.cc network_history.cc policy_history.cc policy_model.cc relations_history.cc relations_model.cc
  script.cc script_generator.cc services.cc rule_available.cc rule_undisturbed.cc rule_truthful.cc mixed_history.cc mixed_series.cc expected_failures.cc allocator.cc)
holdfast_compile_as(holdfast-sim LIGHT)
set_target_properties(holdfast-sim PROPERTIES UNITY_BUILD OFF)  # allocator.cc replaces operator new
target_link_libraries(holdfast-sim PRIVATE holdfast_simulation)
# Calls into a shared library cost a history a twentieth of its time.
find_library(HOLDFAST_PROTOBUF_STATIC libprotobuf-lite.a)
if(HOLDFAST_PROTOBUF_STATIC AND NOT HOLDFAST_SANITIZE)
  target_link_options(holdfast-sim PRIVATE -Wl,--as-needed -Wl,--push-state,--whole-archive ${HOLDFAST_PROTOBUF_STATIC} -Wl,--pop-state)
endif()
holdfast_test(simulation_world_test SOURCES world_test.cc configuration_pairs_test.cc LINK holdfast_simulation)
add_test(NAME simulation_scenarios COMMAND holdfast-sim --scenario ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)
add_test(NAME simulation_histories COMMAND holdfast-sim --seed 1 --count 60)
add_test(NAME simulation_network COMMAND holdfast-sim --network --seed 1 --count 20)
add_test(NAME simulation_relations COMMAND holdfast-sim --relations --seed 1 --count 20)
# The owner dies during a move, and a relation then forbids the destination.
add_test(NAME simulation_relations_cancelled_move COMMAND holdfast-sim --relations --seed 10963 --count 1)
add_test(NAME simulation_fencing COMMAND holdfast-sim --fencing --seed 1 --count 20)
add_test(NAME simulation_nvme COMMAND holdfast-sim --nvme --seed 1 --count 60)
add_test(NAME simulation_deterministic COMMAND holdfast-sim --seed 1 --count 20 --twice)
add_test(NAME simulation_conforms COMMAND holdfast-sim --conforms --seed 1 --count 100)
set_tests_properties(simulation_scenarios PROPERTIES LABELS unit TIMEOUT 300)
if(CMAKE_CROSSCOMPILING)
  set_tests_properties(simulation_scenarios PROPERTIES TIMEOUT 3600)
endif()
set_tests_properties(simulation_histories simulation_network simulation_relations simulation_relations_cancelled_move simulation_fencing simulation_nvme simulation_deterministic simulation_conforms PROPERTIES LABELS "unit;slow" TIMEOUT 900)
