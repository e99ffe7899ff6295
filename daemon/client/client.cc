#include "holdfast/client.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <optional>

#include "base/io/frame.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "iscsi/block/named_disks.h"
#include "pki/tls_client.h"

namespace holdfast::client {
namespace {

constexpr size_t frame_bytes_max = 64 << 20;  // a status of 64 nodes and 5000 resources is about 8 MiB
constexpr Duration advance_check_interval = Duration::seconds(2);

Error cannot_connect(const std::string& socket, int why) {
  if (why == EACCES || why == EPERM)
    return {ErrorCode::permission, why, fmt::format("Cannot connect to holdfastd at {}", socket),
            "Run the command as root or as a member of the group holdfast-admin"};
  return {ErrorCode::unreachable, why, fmt::format("Cannot reach holdfastd at {}", socket),
          "Check whether holdfastd is running with: systemctl status holdfastd"};
}

}  // namespace

std::string default_socket() {
  const char* given = getenv("HOLDFAST_SOCKET");
  return given && *given ? given : "/run/holdfast/holdfast.sock";
}

api::Command::Verb command_named(std::string name) {
  for (char& c : name) c = c == '-' ? '_' : c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
  api::Command::Verb verb = api::Command::NONE;
  return api::Command::Verb_Parse(name, &verb) ? verb : api::Command::NONE;
}

struct Client::Connection {
  int fd = -1;                           // of the local socket, or of `remote`
  std::optional<pki::TlsClient> remote;  // to another node
  std::string node, program, received;
  uint64_t next_id = 1;
  std::function<bool()> advances;
  std::function<void(const std::string&)> show_progress;

  ~Connection() { drop(); }
  void drop() {
    if (fd >= 0 && !remote) ::close(fd);
    remote.reset();
    fd = -1;
    received.clear();
  }

  Error closed() const {
    return {ErrorCode::connection_lost, 0, fmt::format("The connection to {} is closed", service()), ""};
  }
  std::string service() const {
    return node.empty() ? "holdfastd" : fmt::format("holdfastd on node '{}'", node);
  }

  // Returns the id of the request.
  Result<uint64_t> send_request(api::Request request, Instant deadline) {
    request.set_id(next_id++);
    request.set_version_min(protocol_version_min);
    request.set_version_max(protocol_version_max);
    request.set_client(program);
    RETURN_IF_ERROR(send_frame(request.SerializeAsString(), deadline));
    return request.id();
  }

  Status send_frame(const std::string& payload, Instant deadline) {
    if (fd < 0) return fail(closed());
    const Status sent =
        remote ? remote->write(make_frame(payload), deadline) : holdfast::send_frame(fd, payload, deadline);
    if (sent) return {};
    drop();
    return fail(sent.error().code,
                fmt::format("Cannot send a request to {}: {}", service(), sent.error().text()));
  }

  // On timeout what was received so far is kept.
  Result<api::Response> receive(Instant deadline) {
    for (;;) {
      if (fd < 0) return fail(closed());
      if (const auto frame = take_frame(received, frame_bytes_max); !frame || *frame) {
        if (api::Response response; frame && response.ParseFromString(**frame)) return response;
        drop();
        return fail(ErrorCode::corrupt,
                    fmt::format("Cannot read the response of {}: {}", service(),
                                frame ? "the message is malformed" : frame.error().message),
                    0, "Check that the socket belongs to holdfastd");
      }
      char buffer[65536];
      if (remote) {
        auto got = remote->read(buffer, sizeof buffer, deadline);
        if (got) {
          received.append(buffer, *got);
          continue;
        }
        if (got.error().code != ErrorCode::timeout) drop();
        return fail(got.error());
      }
      if (!wait_ready(fd, POLLIN, deadline))
        return fail(ErrorCode::timeout, "holdfastd did not answer in time", 0,
                    "Check whether holdfastd is hung with: systemctl status holdfastd");
      ssize_t n = ::recv(fd, buffer, sizeof buffer, MSG_DONTWAIT);
      if (n > 0) {
        received.append(buffer, static_cast<size_t>(n));
      } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        int why = n == 0 ? 0 : errno;
        drop();
        return fail(ErrorCode::connection_lost, "holdfastd closed the connection", why);
      }
    }
  }
};

Client::Client(std::unique_ptr<Connection> connection) : connection_(std::move(connection)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::connect(const std::string& socket, Duration timeout, std::string program) {
  Instant deadline = uptime_now() + timeout;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket.size() >= sizeof address.sun_path)
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot connect to holdfastd at {}: the socket path is longer than 107 characters",
                    socket));
  memcpy(address.sun_path, socket.c_str(), socket.size() + 1);
  auto connection = std::make_unique<Connection>();
  connection->program = std::move(program);
  connection->fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (connection->fd < 0)
    return fail(ErrorCode::internal, "Cannot create a socket to connect to holdfastd", errno);
  // EAGAIN: the queue of the listener is full. A Unix socket cannot be polled for that.
  while (::connect(connection->fd, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    if (errno == EINTR) continue;
    if (errno != EAGAIN) return fail(cannot_connect(socket, errno));
    if (uptime_now() >= deadline)
      return fail(ErrorCode::timeout,
                  fmt::format("Cannot connect to holdfastd at {}: its connection queue is full", socket), 0,
                  "Check whether holdfastd is hung with: systemctl status holdfastd");
    poll(nullptr, 0, 10);
  }
  return Client(std::move(connection));
}

Client Client::over(pki::TlsClient connection, std::string node, std::string program) {
  auto made = std::make_unique<Connection>();
  made->remote = std::move(connection);
  made->fd = made->remote->descriptor();
  made->node = std::move(node);
  made->program = std::move(program);
  return Client(std::move(made));
}

const std::string& Client::node() const {
  return connection_->node;
}

void Client::while_waiting(std::function<bool()> advances) {
  connection_->advances = std::move(advances);
}

void Client::on_progress(std::function<void(const std::string&)> show) {
  connection_->show_progress = std::move(show);
}

Result<api::Response> Client::call(api::Request request, Duration timeout) {
  Instant deadline = uptime_now() + timeout;
  Connection& c = *connection_;
  if (c.remote) disk::find_named_disks(&request);  // the service of this machine does it for its clients
  HOLDFAST_TRY(const uint64_t id, c.send_request(std::move(request), deadline));
  for (;;) {
    const Instant until = c.advances ? std::min(deadline, uptime_now() + advance_check_interval) : deadline;
    auto response = c.receive(until);
    if (!response && response.error().code == ErrorCode::timeout && until < deadline) {
      if (c.advances()) deadline = uptime_now() + timeout;
      continue;
    }
    if (!response) {
      c.drop();  // its late answer must not be taken for the next one
      return response;
    }
    if (response->id() != id && response->id() != 0) continue;
    if (response->is_progress()) {
      if (c.show_progress) c.show_progress(response->message());
      continue;
    }
    if (response->error() != 0)
      return fail(error_code_from(response->error()), response->message(), 0, response->hint());
    return response;
  }
}

namespace {
Result<api::Status> ask_status(Client& client, const api::StatusRequest& wanted, Duration timeout) {
  api::Request request;
  *request.mutable_status() = wanted;
  HOLDFAST_TRY(auto response, client.call(std::move(request), timeout));
  if (!response.has_status())
    return fail(ErrorCode::corrupt,
                "Cannot read the cluster status: the response of holdfastd contains no status");
  return std::move(*response.mutable_status());
}
}  // namespace

Result<api::Status> Client::status(Duration timeout) {
  return ask_status(*this, {}, timeout);
}

Result<api::Status> Client::brief_status(Duration timeout) {
  api::StatusRequest wanted;
  wanted.set_brief(true);
  return ask_status(*this, wanted, timeout);
}

Result<api::Status> Client::overview(Duration timeout) {
  api::StatusRequest wanted;
  wanted.set_overview(true);
  return ask_status(*this, wanted, timeout);
}

Result<api::Response> Client::command(const api::Command& command, Duration timeout) {
  api::Request request;
  *request.mutable_command() = command;
  if (connection_->show_progress) request.mutable_command()->set_wants_progress(true);
  return call(std::move(request), timeout + Duration::milliseconds(command.wait_ms()));
}

Result<api::Response> Client::apply(const api::Apply& changes, Duration timeout) {
  api::Request request;
  *request.mutable_apply() = changes;
  return call(std::move(request), timeout);
}

Result<api::History> Client::history(const api::HistoryRequest& wanted, Duration timeout) {
  api::Request request;
  *request.mutable_history() = wanted;
  HOLDFAST_TRY(auto response, call(std::move(request), timeout));
  if (!response.has_history())
    return fail(ErrorCode::corrupt,
                "Cannot read the change history: the response of holdfastd contains no history");
  return std::move(*response.mutable_history());
}

Result<tree::Tree> Client::read_tree(const std::string& prefix, Duration timeout, uint32_t depth) {
  api::Request request;
  request.mutable_read_tree()->set_prefix(prefix);
  request.mutable_read_tree()->set_depth(depth);
  HOLDFAST_TRY(auto response, call(std::move(request), timeout));
  if (!response.has_tree())
    return fail(ErrorCode::corrupt,
                "Cannot read the cluster database: the response of holdfastd contains no data");
  return std::move(*response.mutable_tree());
}

Result<api::Response> Client::transact(const tree::Transaction& transaction, const std::string& cause,
                                       Duration timeout) {
  api::Request request;
  *request.mutable_transact()->mutable_transaction() = transaction;
  request.mutable_transact()->set_cause(cause);
  return call(std::move(request), timeout);
}

Result<api::Explanation> Client::why(const api::WhyRequest& about, Duration timeout) {
  api::Request request;
  *request.mutable_why() = about;
  HOLDFAST_TRY(auto response, call(std::move(request), timeout));
  if (!response.has_explanation())
    return fail(ErrorCode::corrupt,
                "Cannot explain the state: the response of holdfastd contains no explanation");
  return std::move(*response.mutable_explanation());
}

Result<api::Forecast> Client::what_if(const api::WhatIf& supposed, Duration timeout) {
  api::Request request;
  *request.mutable_what_if() = supposed;
  HOLDFAST_TRY(auto response, call(std::move(request), timeout));
  if (!response.has_forecast())
    return fail(ErrorCode::corrupt,
                "Cannot preview the change: the response of holdfastd contains no preview");
  return std::move(*response.mutable_forecast());
}

Status Client::subscribe(bool history, Duration timeout) {
  api::Subscribe wanted;
  wanted.set_history(history);
  return subscribe(wanted, timeout);
}

Status Client::subscribe_to_changes(Duration timeout) {
  api::Subscribe wanted;
  for (const char* kind : {"NODE_REMOVED", "VIEW", "QUORUM_STATE"}) wanted.add_kinds(kind);
  for (const char* key : {"groups", "nodes", "resources"}) wanted.add_keys(key);
  return subscribe(wanted, timeout);
}

Status Client::subscribe(const api::Subscribe& wanted, Duration timeout) {
  api::Request request;
  *request.mutable_subscribe() = wanted;
  RETURN_IF_ERROR(connection_->send_request(std::move(request), uptime_now() + timeout));
  return {};
}

// The stream has no end mark. holdfastd answers a later request for the status only after the past events.
Result<std::vector<api::Event>> Client::past_events(const api::Subscribe& wanted, Duration timeout) {
  const Instant deadline = uptime_now() + timeout;
  RETURN_IF_ERROR(subscribe(wanted, timeout));
  api::Request request;
  request.mutable_status()->set_overview(true);
  HOLDFAST_TRY(const uint64_t last, connection_->send_request(std::move(request), deadline));
  for (std::vector<api::Event> events;;) {
    HOLDFAST_TRY(auto response, connection_->receive(deadline));
    if (response.id() == last) return events;
    if (response.error() != 0)
      return fail(error_code_from(response.error()), response.message(), 0, response.hint());
    if (response.has_event()) events.push_back(std::move(*response.mutable_event()));
  }
}

Result<api::Event> Client::next_event(Duration timeout) {
  Instant deadline = uptime_now() + timeout;
  for (;;) {
    HOLDFAST_TRY(auto response, connection_->receive(deadline));
    if (response.error() != 0)
      return fail(error_code_from(response.error()), response.message(), 0, response.hint());
    if (response.has_event()) return std::move(*response.mutable_event());
  }
}

Status Client::for_each_event(const std::function<bool(const api::Event&)>& each) {
  for (;;) {
    auto event = next_event(Duration::seconds(3600));
    if (!event && event.error().code == ErrorCode::timeout) continue;
    if (!event) return fail(event.error());
    if (!each(*event)) return {};
  }
}

int Client::descriptor() const {
  return connection_->fd;
}

}  // namespace holdfast::client
