// Blocking exchange of frames over TLS or a Unix socket, with a deadline for every call.
#pragma once

#include <memory>
#include <string>

#include "base/io/local_socket.h"
#include "pki/openssl.h"
#include "pki/pki.h"

namespace holdfast::witness {

// Both sides must show a certificate and prove that they have its key. The caller validates the certificate.
Result<pki::SslCtxPtr> make_tls_context(const pki::KeyPair& own);

// Not thread-safe. Never raises SIGPIPE. After any error, the stream is unusable.
class Stream {
 public:
  enum class Role : uint8_t { client, server };

  explicit Stream(Descriptor socket) : socket_(std::move(socket)), fd_(socket_.get()) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Returns the certificate of the peer.
  Result<std::string> start_tls(SSL_CTX* context, Role role, Instant deadline);
  Status send(const std::string& message, Instant deadline);
  Result<std::string> receive(size_t bytes_max, Instant deadline);
  int descriptor() const { return fd_; }

 private:
  template <typename Call>
  Result<size_t> complete(Call call, Instant deadline);
  Result<std::string> read_exactly(size_t size, Instant deadline);

  const Descriptor socket_;
  int fd_;  // OpenSSL keeps its address
  pki::SslPtr ssl_;
};

}  // namespace holdfast::witness
