# The local configuration of a node: /etc/holdfast/holdfast.toml.
holdfast_library(holdfast_config LIGHT DIRECTORIES . LINK holdfast_base)
target_compile_definitions(holdfast_config PRIVATE HOLDFAST_MONITOR_LINK="${CMAKE_INSTALL_PREFIX}/lib/holdfast/holdfast-monitor")
holdfast_test(config_test SOURCES tests/node_config_test.cc LINK holdfast_config
  DEFINE HOLDFAST_SAMPLE_CONFIG="${CMAKE_BINARY_DIR}/packaging/holdfast.toml")
