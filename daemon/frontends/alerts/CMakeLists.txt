# holdfast-alert: tells people what happens to the cluster. One runs beside each service, and the one of the quorum's owner sends.
holdfast_library(holdfast_alerts LIGHT DIRECTORIES . LINK holdfast_client holdfast_database)
holdfast_program(holdfast-alert LIGHT SOURCES main.cc LINK holdfast_alerts)
holdfast_test(alerts_test DIRECTORIES tests LINK holdfast_alerts)
