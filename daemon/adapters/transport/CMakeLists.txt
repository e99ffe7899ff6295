# Node to node: sealed heartbeats over UDP, the ordered channel over TLS, enrollment, and callers of the API. docs/protocols/transport.md.
holdfast_library(holdfast_transport
  SOURCES transport.cc api_server.cc channel.cc context.cc datagram.cc dialing.cc enroll_server.cc frame.cc heartbeat_socket.cc key_ring.cc link_watch.cc
          listener.cc peer_link.cc session.cc tls.cc
  LINK holdfast_base holdfast_pki)
target_link_libraries(holdfast_transport PRIVATE holdfast_proto OpenSSL::SSL Threads::Threads)

holdfast_test(transport_test THREADED
  SOURCES tests/api_test.cc tests/channel_test.cc tests/datagram_test.cc tests/enroll_test.cc tests/failover_test.cc tests/flood_test.cc
          tests/garbage_test.cc tests/harness.cc tests/link_watch_test.cc tests/refusal_test.cc tests/session_test.cc
  LINK holdfast_transport holdfast_api_socket holdfast_client holdfast_proto OpenSSL::SSL)
