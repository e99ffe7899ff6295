// TlsClient: one blocking TLS 1.3 connection to a node, with a deadline for everything; for enrollment and
// for the API of other nodes. It believes nothing of the server by itself: look at identity() before a byte
// is sent. Not thread-safe. It never raises SIGPIPE.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "pki/pki.h"

namespace holdfast::pki {

// Deadlines are of uptime_now() (base/time/clock.h).
class TlsClient {
 public:
  // `address`: "host:port" or "[v6]:port". `own`: certificate and key to show, or null.
  // Errors: unreachable (nothing there), timeout (it hangs), permission (it does not want to), version (it
  // does not know `protocol`), connection_lost.
  static Result<TlsClient> connect(const std::string& address, std::string_view protocol, const KeyPair* own,
                                   Instant deadline);
  // Opens and closes a TCP connection, without TLS.
  static Status probe(const std::string& address, Instant deadline);
  TlsClient(TlsClient&&) noexcept;
  TlsClient& operator=(TlsClient&&) noexcept;
  ~TlsClient();

  // The server's certificate, which `authority_pem` must have issued. Expiry is not looked at.
  Result<NodeIdentity> identity(const std::string& authority_pem) const;
  std::vector<std::string> chain() const;  // what it showed, PEM
  const std::string& address() const;

  Status write(std::string_view bytes, Instant deadline);
  // At least one byte. After `timeout` the connection is as good as before; after any other error it is over.
  Result<size_t> read(char* to, size_t size, Instant deadline);
  Status read_all(char* to, size_t size, Instant deadline);

  // Readable: read() has something, perhaps part of a record. What came with an earlier record is not shown.
  int descriptor() const;

 private:
  struct Connection;
  explicit TlsClient(std::unique_ptr<Connection> connection);
  std::unique_ptr<Connection> connection_;
};

}  // namespace holdfast::pki
