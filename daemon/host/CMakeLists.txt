holdfast_library(holdfast_host SOURCES last_words.cc output_runner.cc LINK holdfast_core)
