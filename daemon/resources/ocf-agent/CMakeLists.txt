# Meta-data of agents is XML: expat, which every Debian system has.
find_package(EXPAT REQUIRED)
holdfast_library(holdfast_ocf LIGHT SOURCES agent.cc meta_data.cc parameters.cc LINK holdfast_base EXPAT::EXPAT)
holdfast_plugin(ocf-agent SOURCES ocf_agent.cc return_codes.cc LINK holdfast_program holdfast_ocf)
holdfast_test(ocf_meta_data_test SOURCES return_codes.cc tests/meta_data_test.cc LINK holdfast_program holdfast_ocf)
