# The data that a cluster stores, without the protocols that change it.
holdfast_library(holdfast_database DIRECTORIES database LINK holdfast_proto)
holdfast_library(holdfast_properties DIRECTORIES properties LINK holdfast_database)
holdfast_library(holdfast_state DIRECTORIES state schema LINK holdfast_properties)
holdfast_library(holdfast_model DIRECTORIES lun configuration LINK holdfast_state)

holdfast_test(database_test DIRECTORIES database/tests LINK holdfast_state)
holdfast_test(lun_format_test DIRECTORIES lun/tests LINK holdfast_model)
holdfast_test(configuration_test DIRECTORIES configuration/tests LINK holdfast_core_commands)
if(BUILD_TESTING)
  add_executable(holdfast-properties-doc properties/properties_doc_main.cc)
  target_link_libraries(holdfast-properties-doc PRIVATE holdfast_properties)
  holdfast_compile_as(holdfast-properties-doc TEST)
  holdfast_test(properties_test DIRECTORIES properties/tests LINK holdfast_properties
    DEFINE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
  add_test(NAME properties_doc_is_current COMMAND holdfast-properties-doc properties ${CMAKE_SOURCE_DIR}/docs/properties.md)
  add_test(NAME timing_doc_is_current COMMAND holdfast-properties-doc timing ${CMAKE_SOURCE_DIR}/docs/TIMING.md)
  set_tests_properties(properties_doc_is_current timing_doc_is_current PROPERTIES LABELS unit)
endif()
