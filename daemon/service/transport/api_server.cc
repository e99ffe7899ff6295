#include "service/transport/api_server.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include "base/io/frame.h"
#include "proto/api.pb.h"
#include "service/transport/wire/api_stream.h"

namespace holdfast::transport {
namespace {

// The programs of a node whose service is away; what one node can use up leaves room for the others.
constexpr size_t clients_max = 32, clients_of_a_node_max = 16;

class TlsApiStream : public ApiStream {
 public:
  explicit TlsApiStream(std::shared_ptr<TlsStream> stream) : stream_(std::move(stream)) {}
  ~TlsApiStream() override { close(); }
  TlsApiStream(const TlsApiStream&) = delete;
  TlsApiStream& operator=(const TlsApiStream&) = delete;

  void read(char* to, size_t size, Done done) override {
    asio::async_read(*stream_, asio::buffer(to, size), finishing(std::move(done)));
  }
  void write(const std::string& bytes, Done done) override {
    asio::async_write(*stream_, asio::buffer(bytes), finishing(std::move(done)));
  }
  void close() override {
    asio::error_code ignored;
    stream_->next_layer().close(ignored);
  }

 private:
  // The stream lives until its last call has ended.
  std::function<void(const asio::error_code&, size_t)> finishing(Done done) {
    return
        [stream = stream_, done = std::move(done)](const asio::error_code& error, size_t) { done(!error); };
  }
  std::shared_ptr<TlsStream> stream_;
};

// A session with a peer has to notice its end within a second. Here somebody may read slowly, or stop reading
// for hours, as with `less`: only who is gone is dropped.
void tolerate_slow_readers(int fd) {
  const unsigned int no_limit = 0;
  const int on = 1, idle_s = 30, interval_s = 10, probes = 3;
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &no_limit, sizeof no_limit);
  setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

}  // namespace

Verdict judge_api_client(Context& context, const pki::NodeIdentity& identity) {
  if (Verdict verdict = judge_node(context, identity); !verdict.ok()) return verdict;
  if (!context.api)
    return {"api",
            fmt::format("node '{}' is not accepting API requests at the moment", context.config.self_name)};
  auto& clients = context.api_clients;
  std::erase_if(clients, [](const auto& client) { return client.stream.expired(); });
  const auto same = std::count_if(clients.begin(), clients.end(),
                                  [&](const auto& client) { return client.identity.node == identity.node; });
  if (clients.size() >= clients_max || static_cast<size_t>(same) >= clients_of_a_node_max)
    return {"api-too-many",
            fmt::format("node '{}' has too many API connections from other nodes", context.config.self_name)};
  return {};
}

void serve_api(Context& context, std::shared_ptr<TlsStream> stream, const pki::NodeIdentity& identity) {
  tolerate_slow_readers(stream->next_layer().native_handle());
  auto client = std::make_shared<TlsApiStream>(std::move(stream));
  context.api_clients.push_back({identity, client});
  context.count("api-client");
  context.api(std::move(client), identity.node_name);
}

std::string api_refusal(const Verdict& verdict) {
  const bool full = verdict.code == "api-too-many", away = verdict.code == "api";
  api::Response response;
  response.set_error(static_cast<uint32_t>(full   ? ErrorCode::busy
                                           : away ? ErrorCode::unreachable
                                                  : ErrorCode::permission));
  response.set_message(verdict.text);
  return make_frame(response.SerializeAsString());
}

void end_unwelcome_api_clients(Context& context) {
  std::erase_if(context.api_clients, [&](const auto& client) {
    auto stream = client.stream.lock();
    if (stream && judge_node(context, client.identity).ok()) return false;
    if (stream) stream->close();
    return true;
  });
}

}  // namespace holdfast::transport
