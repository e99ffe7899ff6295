# File witnesses: holdfast-witness, and the client that makes a witness look like a LUN.
holdfast_library(holdfast_witness_protocol DIRECTORIES protocol LINK holdfast_witness_proto holdfast_pki)
holdfast_library(holdfast_witness_server DIRECTORIES server LINK holdfast_witness_protocol)
holdfast_library(holdfast_witness_client DIRECTORIES client LINK holdfast_witness_protocol holdfast_config)

holdfast_test(witness_test DIRECTORIES tests LINK holdfast_witness_server holdfast_witness_client)
