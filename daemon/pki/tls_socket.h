// Socket settings for TLS connections that do not use Asio.
#pragma once

#include <openssl/ssl.h>

namespace holdfast::pki {

// Makes `ssl` use the socket without blocking, and without raising SIGPIPE. `fd` must outlive `ssl`.
bool attach_socket(SSL* ssl, int* fd);
// Enables TCP keepalive. Otherwise a reader would never learn that the other machine has lost its power.
void detect_dead_peer(int fd);

}  // namespace holdfast::pki
