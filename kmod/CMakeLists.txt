# The user-space side of the module. The Makefile builds the module itself.
holdfast_library(holdfast_gates DIRECTORIES user LINK holdfast_base)
