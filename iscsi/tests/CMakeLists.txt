# The target for tests is a library of its own: other parts start targets too.
holdfast_library(holdfast_tgtd_target SOURCES tgtd_target.cc)

# HOLDFAST_TEST_LUN=iscsi://… or /dev/… runs the same tests against another target; see conformance_fixture.h.
holdfast_test(iscsi_conformance THREADED
  SOURCES answers_test.cc block_queue_test.cc block_test.cc chap_test.cc decode_test.cc helper_test.cc race_test.cc reservation_test.cc session_test.cc
  LINK holdfast_iscsi holdfast_tgtd_target TIMEOUT 120)
add_test(NAME iscsi_conformance_helper COMMAND iscsi_conformance)
set_tests_properties(iscsi_conformance_helper PROPERTIES
  TIMEOUT 120 LABELS "unit;native" ENVIRONMENT HOLDFAST_TEST_HELPER=1)
holdfast_test(iscsi_kernel_reset THREADED SOURCES kernel_reset_test.cc reset_route_test.cc LINK holdfast_iscsi)
holdfast_test(iscsi_probe SOURCES probe_test.cc LINK holdfast_iscsi holdfast_tgtd_target)
