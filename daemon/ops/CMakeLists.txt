# Operations that take more than one request. The CLI and D-Bus call them.
holdfast_library(holdfast_ops LIGHT DIRECTORIES session configuration nodes history backup patch report
  LINK holdfast_client holdfast_quorum_lun)
holdfast_library(holdfast_input LIGHT DIRECTORIES input LINK holdfast_ops)
add_subdirectory(pacemaker)
