holdfast_library(holdfast_core_properties
  SOURCES ip_text.cc table.cc parse.cc secrets.cc markdown.cc timing.cc timing_catalog.cc timing_markdown.cc
  LINK holdfast_core_database)
if(BUILD_TESTING)
  add_executable(holdfast-properties-doc properties_doc_main.cc)
  target_link_libraries(holdfast-properties-doc PRIVATE holdfast_core_properties)
  holdfast_compile_as(holdfast-properties-doc TEST)
  holdfast_test(core_properties_test SOURCES properties_test.cc timing_test.cc LINK holdfast_core_properties
    DEFINE HOLDFAST_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
  add_test(NAME properties_doc_is_current COMMAND holdfast-properties-doc properties ${CMAKE_SOURCE_DIR}/docs/properties.md)
  add_test(NAME timing_doc_is_current COMMAND holdfast-properties-doc timing ${CMAKE_SOURCE_DIR}/docs/TIMING.md)
  set_tests_properties(properties_doc_is_current timing_doc_is_current PROPERTIES LABELS unit)
endif()
