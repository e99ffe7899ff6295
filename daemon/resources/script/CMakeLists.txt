holdfast_plugin(script SOURCES script.cc exit_status.cc LINK holdfast_program)
holdfast_test(script_status_test SOURCES exit_status.cc tests/exit_status_test.cc LINK holdfast_program)
