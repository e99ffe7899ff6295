#include "pki/tls_client.h"

#include <netdb.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/time/clock.h"
#include "pki/openssl.h"
#include "pki/tls_socket.h"

namespace holdfast::pki {

namespace {

// "host:port" or "[v6]:port".
bool split_address(const std::string& text, std::string& host, std::string& port) {
  size_t colon = text.rfind(':');
  if (colon == std::string::npos || colon == 0) return false;
  host = text.substr(0, colon);
  port = text.substr(colon + 1);
  if (host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  return !host.empty() && !port.empty();
}

}  // namespace

struct TlsClient::Connection {
  std::string address;
  int fd = -1;
  SslCtxPtr context;
  SslPtr ssl;

  explicit Connection(std::string to) : address(std::move(to)) {}
  ~Connection() {
    ssl.reset();
    if (fd >= 0) ::close(fd);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  Status wait(short events, Instant deadline) {
    pollfd entry{fd, events, 0};
    for (;;) {
      const int64_t left_ms = ((deadline - uptime_now()).ns + 999'999) / 1'000'000;
      if (left_ms <= 0)
        return fail(ErrorCode::timeout, fmt::format("holdfastd at {} does not answer", address), 0,
                    "Run on that node: systemctl status holdfastd");
      const int got = poll(&entry, 1, static_cast<int>(std::min<int64_t>(left_ms, INT32_MAX)));
      if (got > 0) return {};
      if (got < 0 && errno != EINTR)
        return fail(ErrorCode::io, fmt::format("Cannot poll the connection to {}", address), errno);
    }
  }

  Status connect_one(const addrinfo& to, Instant deadline) {
    if (fd >= 0) ::close(fd);
    fd = socket(to.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
      return fail(ErrorCode::unreachable, fmt::format("Cannot create a socket to connect to {}", address),
                  errno);
    if (::connect(fd, to.ai_addr, to.ai_addrlen) == 0) return {};
    if (errno != EINPROGRESS)
      return fail(ErrorCode::unreachable, fmt::format("Cannot connect to {}", address), errno);
    if (!wait(POLLOUT, deadline))
      return fail(ErrorCode::unreachable,
                  fmt::format("Cannot connect to {}: the host does not answer", address));
    int error = 0;
    socklen_t size = sizeof error;
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) return fail(ErrorCode::unreachable, fmt::format("Cannot connect to {}", address), error);
    return {};
  }

  Status connect_tcp(Instant deadline) {
    std::string host, port;
    if (!split_address(address, host, port))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot connect to '{}': expected ADDRESS:PORT", address));
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* list = nullptr;
    if (int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &list); error != 0)
      return fail(ErrorCode::unreachable, fmt::format("Cannot resolve '{}': {}", host, gai_strerror(error)));
    Status status =
        fail(ErrorCode::unreachable, fmt::format("Cannot resolve '{}': the name has no address", host));
    for (addrinfo* entry = list; entry && !status; entry = entry->ai_next)
      status = connect_one(*entry, deadline);
    freeaddrinfo(list);
    return status;
  }

  // Turns the result of an SSL call into: again after waiting (ok), or an error.
  Status want(int result, const char* what, Instant deadline) {
    const int reason = SSL_get_error(ssl.get(), result);
    if (reason == SSL_ERROR_WANT_READ) return wait(POLLIN, deadline);
    if (reason == SSL_ERROR_WANT_WRITE) return wait(POLLOUT, deadline);
    if (reason != SSL_ERROR_SSL)
      return fail(ErrorCode::connection_lost,
                  fmt::format("TLS {} failed: holdfastd at {} closed the connection", what, address), 0,
                  "Read the log on that node with: journalctl -u holdfastd");
    if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL) {
      ERR_clear_error();
      return fail(
          ErrorCode::version,
          fmt::format(
              "Cannot connect to {}: that node runs an older release, which does not support this request",
              address),
          0, "Upgrade Holdfast on that node");
    }
    return fail(ErrorCode::permission,
                fmt::format("TLS {} failed on the connection to {}: {}", what, address, openssl_error()), 0,
                "Check the certificates on both nodes with: holdfastd --check");
  }

  Status set_up(std::string_view protocol, const KeyPair* own) {
    context.reset(SSL_CTX_new(TLS_client_method()));
    std::string alpn(1, static_cast<char>(protocol.size()));
    alpn += protocol;
    bool good = context && SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) == 1 &&
                SSL_CTX_set_alpn_protos(context.get(), reinterpret_cast<const unsigned char*>(alpn.data()),
                                        static_cast<unsigned int>(alpn.size())) == 0;
    if (good && own) {
      X509Ptr certificate = parse_certificate(own->certificate_pem);
      EvpKeyPtr key = parse_private_key(own->private_key_pem);
      if (!certificate || !key || SSL_CTX_use_certificate(context.get(), certificate.get()) != 1 ||
          SSL_CTX_use_PrivateKey(context.get(), key.get()) != 1)
        return fail(
            ErrorCode::invalid_argument,
            fmt::format("Cannot use the certificate and private key of this node: {}", openssl_error()));
    }
    // The caller judges the server, see identity(). A node that dies says no goodbye: that is no forgery,
    // since every message has its length.
    if (good) SSL_CTX_set_verify(context.get(), SSL_VERIFY_NONE, nullptr);
    if (good) SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
    if (good) ssl.reset(SSL_new(context.get()));
    if (!ssl || !attach_socket(ssl.get(), &fd))
      return fail(ErrorCode::internal, fmt::format("Cannot set up TLS for {}: {}", address, openssl_error()));
    return {};
  }
};

TlsClient::TlsClient(std::unique_ptr<Connection> connection) : connection_(std::move(connection)) {}
TlsClient::TlsClient(TlsClient&&) noexcept = default;
TlsClient& TlsClient::operator=(TlsClient&&) noexcept = default;
TlsClient::~TlsClient() = default;

Result<TlsClient> TlsClient::connect(const std::string& address, std::string_view protocol,
                                     const KeyPair* own, Instant deadline) {
  auto c = std::make_unique<Connection>(address);
  RETURN_IF_ERROR(c->connect_tcp(deadline));
  detect_dead_peer(c->fd);
  RETURN_IF_ERROR(c->set_up(protocol, own));
  for (;;) {
    ERR_clear_error();
    const int result = SSL_connect(c->ssl.get());
    if (result == 1) return TlsClient(std::move(c));
    RETURN_IF_ERROR(c->want(result, "handshake", deadline));
  }
}

Status TlsClient::probe(const std::string& address, Instant deadline) {
  return Connection(address).connect_tcp(deadline);
}

std::vector<std::string> TlsClient::chain() const {
  std::vector<std::string> out;
  STACK_OF(X509)* chain = SSL_get_peer_cert_chain(connection_->ssl.get());
  for (int i = 0; chain && i < sk_X509_num(chain); ++i)
    out.push_back(certificate_to_pem(sk_X509_value(chain, i)));
  return out;
}

Result<NodeIdentity> TlsClient::identity(const std::string& authority_pem) const {
  X509Ptr leaf(SSL_get1_peer_certificate(connection_->ssl.get()));
  const std::string pem = leaf ? certificate_to_pem(leaf.get()) : std::string();
  auto node = check_signed_by(pem, authority_pem).and_then([&] { return read_identity(pem); });
  if (!node) return fail(fmt::format("Cannot authenticate the node at {}", address()), node.error());
  return node;
}

Status TlsClient::write(std::string_view bytes, Instant deadline) {
  for (;;) {
    ERR_clear_error();
    const int result = SSL_write(connection_->ssl.get(), bytes.data(), static_cast<int>(bytes.size()));
    if (result > 0) return {};
    RETURN_IF_ERROR(connection_->want(result, "write", deadline));
  }
}

Result<size_t> TlsClient::read(char* to, size_t size, Instant deadline) {
  for (;;) {
    ERR_clear_error();
    const int result = SSL_read(connection_->ssl.get(), to, static_cast<int>(size));
    if (result > 0) return static_cast<size_t>(result);
    RETURN_IF_ERROR(connection_->want(result, "read", deadline));
  }
}

Status TlsClient::read_all(char* to, size_t size, Instant deadline) {
  while (size > 0) {
    HOLDFAST_TRY(const size_t got, read(to, size, deadline));
    to += got;
    size -= got;
  }
  return {};
}

const std::string& TlsClient::address() const {
  return connection_->address;
}
int TlsClient::descriptor() const {
  return connection_->fd;
}

}  // namespace holdfast::pki
