#include "witness/protocol/stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/io/frame.h"
#include "base/time/clock.h"
#include "pki/tls_socket.h"

namespace holdfast::witness {
namespace {

std::unexpected<Error> tls_setup_error() {
  return fail(ErrorCode::invalid_argument, fmt::format("Cannot set up TLS: {}", pki::openssl_error()));
}

}  // namespace

Result<pki::SslCtxPtr> make_tls_context(const pki::KeyPair& own) {
  pki::SslCtxPtr context(SSL_CTX_new(TLS_method()));
  SSL_CTX* raw = context.get();
  const auto certificate = pki::parse_certificate(own.certificate_pem);
  const auto key = pki::parse_private_key(own.private_key_pem);
  if (!context || !certificate || !key || SSL_CTX_set_min_proto_version(raw, TLS1_3_VERSION) != 1 ||
      SSL_CTX_use_certificate(raw, certificate.get()) != 1 || SSL_CTX_use_PrivateKey(raw, key.get()) != 1 ||
      SSL_CTX_set_num_tickets(raw, 0) != 1)
    return tls_setup_error();
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_read_ahead(raw, 1);                          // one system call for a record, instead of two
  SSL_CTX_set_options(raw, SSL_OP_IGNORE_UNEXPECTED_EOF);  // every message has its length
  SSL_CTX_set_verify(raw, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(
      raw, [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
  return context;
}

template <typename Call>
Result<size_t> Stream::complete(Call call, Instant deadline) {
  while (true) {
    ERR_clear_error();
    const int result = call();
    if (result > 0) return static_cast<size_t>(result);
    const int reason = SSL_get_error(ssl_.get(), result);
    if (reason == SSL_ERROR_SSL)
      return fail(ErrorCode::connection_lost, fmt::format("TLS failed: {}", pki::openssl_error()));
    if (reason != SSL_ERROR_WANT_READ && reason != SSL_ERROR_WANT_WRITE)
      return fail(ErrorCode::connection_lost, "the connection was closed");
    if (uptime_now() >= deadline ||
        !wait_ready(fd_, reason == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, deadline))
      return fail(ErrorCode::timeout, "no answer arrived in time");
  }
}

Result<std::string> Stream::start_tls(SSL_CTX* context, Role role, Instant deadline) {
  const int on = 1;
  if (setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
    return fail(ErrorCode::io, "Cannot set TCP_NODELAY", errno);
  pki::detect_dead_peer(fd_);
  ssl_.reset(SSL_new(context));
  if (!ssl_ || !pki::attach_socket(ssl_.get(), &fd_)) return tls_setup_error();
  RETURN_IF_ERROR(complete(
      [&] { return role == Role::server ? SSL_accept(ssl_.get()) : SSL_connect(ssl_.get()); }, deadline));
  X509* peer = SSL_get0_peer_certificate(ssl_.get());
  if (peer == nullptr) return fail(ErrorCode::permission, "the peer has no certificate");
  return pki::certificate_to_pem(peer);
}

Status Stream::send(const std::string& message, Instant deadline) {
  if (!ssl_) return send_frame(fd_, message, deadline);
  const std::string frame = make_frame(message);
  RETURN_IF_ERROR(complete(
      [&] { return SSL_write(ssl_.get(), frame.data(), static_cast<int>(frame.size())); }, deadline));
  return {};
}

Result<std::string> Stream::read_exactly(size_t size, Instant deadline) {
  std::string bytes(size, '\0');
  for (size_t have = 0; have < size;) {
    const auto read = [&] {
      return SSL_read(ssl_.get(), bytes.data() + have, static_cast<int>(size - have));
    };
    HOLDFAST_TRY(const size_t got, complete(read, deadline));
    have += got;
  }
  return bytes;
}

Result<std::string> Stream::receive(size_t bytes_max, Instant deadline) {
  if (!ssl_) return receive_frame(fd_, deadline, bytes_max);
  HOLDFAST_TRY(const auto prefix, read_exactly(frame_prefix_bytes, deadline));
  const size_t size = frame_length(prefix);
  if (size > bytes_max)
    return fail(ErrorCode::corrupt,
                fmt::format("a message has {} bytes, but the limit is {}", size, bytes_max));
  return read_exactly(size, deadline);
}

}  // namespace holdfast::witness
