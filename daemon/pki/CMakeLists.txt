# Certificates, join tokens, sealed boxes, a TLS client, and with it the enrollment of a node which has no certificate yet.
holdfast_library(holdfast_pki LIGHT DIRECTORIES . LINK holdfast_base OpenSSL::SSL OpenSSL::Crypto)
target_link_libraries(holdfast_pki PRIVATE holdfast_proto)
holdfast_test(pki_test DIRECTORIES tests LINK holdfast_pki holdfast_proto)
