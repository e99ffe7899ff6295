#include "witness/server/server.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <atomic>
#include <cstdio>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "pki/certificate_life.h"
#include "witness/protocol/stream.h"
#include "witness/server/clusters.h"

namespace holdfast::witness {
namespace {

constexpr size_t group_connections_max = 192;              // three for each node
constexpr Duration client_timeout = Duration::seconds(5);  // to authenticate, and to accept a reply

void log_line(const std::string& text) {
  fprintf(stderr, "%s\n", text.c_str());
}

// Limits the connections of each group: a cluster, or all unauthenticated clients. A full group loses the
// oldest connection of its busiest source, so that one source cannot lock out the others. Thread-safe.
class ConnectionLimit {
 public:
  // The socket must stay open until leave().
  void enter(uint64_t session, int socket, const std::string& group, const std::string& source) {
    const std::lock_guard lock(mutex_);
    entries_[session] = {socket, group, source};
    std::map<std::string_view, std::vector<uint64_t>> sources;
    size_t count = 0;
    for (const auto& [id, entry] : entries_) {
      if (entry.group != group) continue;
      sources[entry.source].push_back(id);
      ++count;
    }
    if (count <= group_connections_max) return;
    const auto rank = [](const auto& item) {
      return std::pair(-std::ssize(item.second), item.second.front());
    };
    const uint64_t oldest = std::ranges::min_element(sources, {}, rank)->second.front();
    shutdown(entries_[oldest].socket, SHUT_RDWR);
    entries_.erase(oldest);
  }
  void leave(uint64_t session) {
    const std::lock_guard lock(mutex_);
    entries_.erase(session);
  }

 private:
  struct Entry {
    int socket = -1;
    std::string group, source;
  };
  std::mutex mutex_;
  std::map<uint64_t, Entry> entries_;
};

// Clients recognize the certificate by its fingerprint, so its issuer and dates have no meaning.
Result<pki::KeyPair> load_or_create_key(const std::string& path) {
  const auto text = read_file(path);
  if (text) return pki::KeyPair{*text, *text};
  if (text.error().code != ErrorCode::not_found) return fail(text.error());
  constexpr int days = 36500;
  HOLDFAST_TRY(const auto issuer, pki::create_authority("holdfast-witness", "witness", days));
  HOLDFAST_TRY(auto own, pki::issue_node(issuer, "holdfast-witness", NodeId{1}, "witness", days));
  RETURN_IF_ERROR(write_new_file(path, pki::key_file_text(own), 0600));
  return own;
}

// Listens on all addresses, so that a change of the networks needs no restart.
Result<Descriptor> listen_on_port(uint16_t port) {
  constexpr int type = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, on = 1, off = 0;
  Descriptor listener(socket(AF_INET6, type, 0));
  const bool has_ipv6 = listener.get() >= 0;
  if (!has_ipv6) listener = Descriptor(socket(AF_INET, type, 0));
  const int fd = listener.get();
  const auto bind_to = [fd](const auto& address) {
    return bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  };
  if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      (!has_ipv6 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
      (has_ipv6 ? bind_to(sockaddr_in6{AF_INET6, htons(port)}) : bind_to(sockaddr_in{AF_INET, htons(port)})))
    return listener;
  return fail(ErrorCode::io, fmt::format("Cannot listen on TCP port {}", port), errno,
              "List the used ports with: ss -ltnp");
}

// Each connection has its own thread, which has no lock while it waits for its client.
class Server : public std::enable_shared_from_this<Server> {
 public:
  Server(const std::string& directory, Descriptor lock, uint16_t port, pki::SslCtxPtr tls,
         const std::string& fingerprint)
      : directory_lock_(std::move(lock)),
        port_(port),
        tls_(std::move(tls)),
        clusters_({directory, fingerprint, [this] { return open_port(); }, log_line}) {}

  Status start(const std::string& directory) {
    RETURN_IF_ERROR(clusters_.load());
    HOLDFAST_TRY(auto listener, listen_in(directory, socket_name));
    return start_accepting(std::move(listener));
  }

 private:
  Result<uint16_t> open_port() {
    const std::lock_guard lock(port_mutex_);
    if (is_port_open_) return port_;
    HOLDFAST_TRY(auto listener, listen_on_port(port_));
    RETURN_IF_ERROR(start_accepting(std::move(listener)));
    is_port_open_ = true;
    log_line(fmt::format("Listening on TCP port {}", port_));
    return port_;
  }

  Status start_accepting(Descriptor socket) {
    if (listen(socket.get(), SOMAXCONN) != 0)
      return fail(ErrorCode::io, "Cannot listen for connections", errno);
    const auto run = [self = shared_from_this(), listener = std::make_shared<Descriptor>(std::move(socket))] {
      while (wait_ready(listener->get(), POLLIN, Instant::infinite()))
        if (const Status accepted = self->accept_one(listener->get()); !accepted) {
          self->report(accepted.error().text());
          sleep_for(Duration::milliseconds(50));
        }
    };
    return start_thread("accept", false, run) ? Status() : fail(ErrorCode::io, "Cannot start a thread");
  }

  Status accept_one(int listener) {
    sockaddr_storage storage{};
    auto* address = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    const int fd = accept4(listener, address, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0)
      return errno == EAGAIN || errno == ECONNABORTED
                 ? Status()
                 : fail(ErrorCode::io, "Cannot accept a connection", errno);
    const auto stream = std::make_shared<Stream>(Descriptor(fd));
    Session session{.id = ++sessions_, .is_local = storage.ss_family == AF_UNIX};
    char host[NI_MAXHOST];
    const std::string source =
        getnameinfo(address, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST) == 0 ? host : "localhost";
    if (!session.is_local) limit_.enter(session.id, fd, "", source);
    const auto run = [this, stream, session, source]() mutable {
      if (const Status served = serve(*stream, session);
          !served && served.error().code != ErrorCode::connection_lost)
        report(fmt::format("Cannot serve the client at {}: {}", source, served.error().text()));
      limit_.leave(session.id);
      Clusters::close(session);
    };
    if (start_thread("session", false, run)) return {};
    limit_.leave(session.id);
    return fail(ErrorCode::io, "Cannot start a thread for a connection");
  }

  Status serve(Stream& stream, Session& session) {
    const Instant authenticate_by = uptime_now() + client_timeout;
    if (!session.is_local) {
      // A busy witness must not spend its time on the handshakes of clients that have given up.
      if (wait_ready(stream.descriptor(), POLLRDHUP, {})) return {};
      HOLDFAST_TRY(session.certificate_pem,
                   stream.start_tls(tls_.get(), Stream::Role::server, authenticate_by));
    }
    while (true) {
      const bool is_known = session.is_local || session.cluster;
      HOLDFAST_TRY(const auto bytes, is_known ? stream.receive(message_bytes_max, Instant::infinite())
                                              : stream.receive(greeting_bytes_max, authenticate_by));
      // A late preempt of a client that has given up would disturb the present quorum owner.
      if (wait_ready(stream.descriptor(), POLLRDHUP, {})) return {};
      Request request;
      if (!request.ParseFromString(bytes)) return fail(ErrorCode::corrupt, "the request cannot be decoded");
      const Reply reply = clusters_.handle(session, request, uptime_now());
      if (!is_known && session.cluster)
        limit_.enter(session.id, stream.descriptor(), session.node.cluster_id, session.node.node_name);
      RETURN_IF_ERROR(stream.send(reply.SerializeAsString(), uptime_now() + client_timeout));
      if (reply.error() != 0 && error_code_from(reply.error()) != ErrorCode::conflict)
        return fail(ErrorCode::io, reply.message());
      if (!is_known && !session.cluster) return {};
    }
  }

  // Clients retry quickly, and must not fill the journal. Each client also gets its error.
  void report(const std::string& problem) {
    const int64_t period = uptime_now().ns / Duration::seconds(10).ns;
    if (reported_in_.exchange(period) != period) log_line(problem);
  }

  const Descriptor directory_lock_;
  const uint16_t port_;
  const pki::SslCtxPtr tls_;
  Clusters clusters_;
  ConnectionLimit limit_;
  std::mutex port_mutex_;
  bool is_port_open_ = false;
  std::atomic<uint64_t> sessions_ = 0;
  std::atomic<int64_t> reported_in_ = -1;
};

}  // namespace

Status start_server(const std::string& directory, uint16_t port) {
  umask(0077);  // the Unix socket gives full control
  if (mkdir(directory.c_str(), 0700) == 0) {
    RETURN_IF_ERROR(sync_parent(directory));
  } else if (errno != EEXIST) {
    return file_error("create", directory);
  }
  Descriptor lock(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock.get() < 0) return file_error("open", directory);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::busy, fmt::format("Cannot lock {}: another holdfast-witness uses it", directory),
                errno);
  const std::string key_path = directory + "/witness.key";
  HOLDFAST_TRY(const auto own, load_or_create_key(key_path));
  auto tls = make_tls_context(own);
  if (!tls) return fail(key_path, tls.error());
  return std::make_shared<Server>(directory, std::move(lock), port, std::move(*tls),
                                  pki::fingerprint(own.certificate_pem))
      ->start(directory);
}

}  // namespace holdfast::witness
