# holdfast-alert runs beside each holdfastd. The instance on the quorum owner sends the alerts.
holdfast_library(holdfast_alerts LIGHT DIRECTORIES . channels state LINK holdfast_client holdfast_properties Threads::Threads)
holdfast_program(holdfast-alert LIGHT SOURCES main.cc LINK holdfast_alerts)
holdfast_test(alerts_test DIRECTORIES tests LINK holdfast_alerts)
