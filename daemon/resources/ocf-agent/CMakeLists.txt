# Meta-data of agents is XML: expat, which every Debian system has.
find_package(EXPAT REQUIRED)
holdfast_plugin(ocf-agent SOURCES ocf_agent.cc agent.cc meta_data.cc parameters.cc return_codes.cc LINK holdfast_program EXPAT::EXPAT)
holdfast_test(ocf_meta_data_test SOURCES agent.cc meta_data.cc parameters.cc return_codes.cc tests/meta_data_test.cc
  LINK holdfast_program EXPAT::EXPAT)
