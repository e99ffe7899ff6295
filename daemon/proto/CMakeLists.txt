# One definition of every byte: wire (node to node), disk (quorum LUN), monitor (service to resource monitor), api (CLI).
set(out ${CMAKE_BINARY_DIR}/generated/proto)
file(MAKE_DIRECTORY ${out})
set(sources)
foreach(name wire disk monitor api tree transport journal connections witness)
  add_custom_command(
    OUTPUT ${out}/${name}.pb.cc ${out}/${name}.pb.h
    COMMAND protobuf::protoc --proto_path=${CMAKE_SOURCE_DIR}/daemon --cpp_out=${CMAKE_BINARY_DIR}/generated proto/${name}.proto
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${name}.proto
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/daemon)
  list(APPEND sources ${out}/${name}.pb.cc)
endforeach()
add_custom_target(holdfast_proto_sources DEPENDS ${sources})
list(POP_BACK sources witness_source)
add_library(holdfast_witness_proto STATIC ${witness_source})
add_dependencies(holdfast_witness_proto holdfast_proto_sources)
target_link_libraries(holdfast_witness_proto PUBLIC holdfast_proto)
target_compile_options(holdfast_witness_proto PRIVATE -w)
add_library(holdfast_proto STATIC ${sources})
add_dependencies(holdfast_proto holdfast_proto_sources)
target_include_directories(holdfast_proto PUBLIC ${CMAKE_BINARY_DIR}/generated ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast_proto PUBLIC holdfast_base protobuf::libprotobuf-lite)
target_compile_options(holdfast_proto PRIVATE -w)
