#include "service/api/api_socket.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <asio.hpp>
#include <chrono>
#include <deque>
#include <map>
#include <utility>

#include "base/io/frame.h"
#include "base/text/utf8.h"
#include "model/database/refusal.h"
#include "service/api/accounts.h"

namespace holdfast {
namespace {

using Socket = asio::local::stream_protocol::socket;
constexpr size_t request_bytes_max = 17 << 20;  // files of a resource fit: 16 MiB
constexpr size_t queue_bytes_max = 4 << 20;
constexpr size_t clients_max = 256;
// Everybody may read, so everybody may connect: what they can use up leaves room for an administrator, and
// what one of them can for the others.
constexpr size_t readers_max = 192, of_one_reader_max = 48;
constexpr size_t reader_request_bytes_max = 160 << 10;  // the largest value fits
// What is larger gets no answer in words.
constexpr size_t skipped_bytes_max = 256 << 20, skipped_at_once_bytes = 64 << 10;
constexpr size_t reader_queue_bytes_max = 16 << 20;  // of all connections of a user
// To subscribe may bring a thousand events: a user may do that so many times in a row, and then once a pause.
constexpr int subscriptions_in_a_row = 8;
constexpr auto subscription_pause = std::chrono::milliseconds(250);
constexpr ptrdiff_t refused_max = 32;  // who are told why
constexpr auto refusal_patience = std::chrono::seconds(5);
constexpr auto accept_pause = std::chrono::milliseconds(100);  // when the process has no descriptor left

// The groups that the process was in when it connected.
std::vector<gid_t> groups_of(int socket) {
  std::vector<gid_t> ids(65536);  // NGROUPS_MAX
  socklen_t size = static_cast<socklen_t>(ids.size() * sizeof(gid_t));
  if (getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, ids.data(), &size) != 0) size = 0;
  ids.resize(size / sizeof(gid_t));
  return ids;
}

std::string refusal(uint64_t request, const std::string& why) {
  return core::refusal(request, {ErrorCode::busy, 0, why, ""}).SerializeAsString();
}

class LocalStream : public ApiStream {
 public:
  explicit LocalStream(Socket socket) : socket_(std::move(socket)) {}
  void read(char* to, size_t size, Done done) override {
    asio::async_read(socket_, asio::buffer(to, size),
                     [done = std::move(done)](asio::error_code error, size_t) { done(!error); });
  }
  void write(const std::string& bytes, Done done) override {
    asio::async_write(socket_, asio::buffer(bytes),
                      [done = std::move(done)](asio::error_code error, size_t) { done(!error); });
  }
  void close() override {
    asio::error_code ignored;
    socket_.close(ignored);
  }

 private:
  Socket socket_;
};

}  // namespace

class ApiSocket::Impl : public std::enable_shared_from_this<Impl> {
 public:
  struct Client {
    std::shared_ptr<ApiStream> stream;
    std::string head = std::string(frame_prefix_bytes, '\0'), body;
    std::deque<std::string> queue;
    size_t queued = 0;
    uint64_t dropped = 0;
    std::string
        last_dropped;  // It follows the queue, so that the client learns of the loss without a new event.
    bool writing = false, elsewhere = false;
    // Who may only read has one question at a time: the next one is taken when this is answered.
    uint64_t question = 0;
    bool waits = false;
    std::string refused;  // why nothing is done for it
    uid_t uid = 0;
    Account account;
  };

  Impl(asio::io_context& io, std::string path, Handlers handlers)
      : io_(io),
        acceptor_(io),
        pause_(io),
        accounts_(io),
        path_(std::move(path)),
        handlers_(std::move(handlers)) {}

  Status start() {
    unlink(path_.c_str());
    asio::error_code error;
    asio::local::stream_protocol::endpoint endpoint(path_);
    acceptor_.open(endpoint.protocol(), error);
    if (!error) acceptor_.bind(endpoint, error);
    if (!error) acceptor_.listen(64, error);
    if (error)
      return fail(ErrorCode::io, fmt::format("Cannot open the API socket {}", path_), error.value(),
                  "Check that its directory exists and is writable");
    chmod(path_.c_str(), 0666);  // reading is for everybody; credentials decide about changes
    accept();
    return {};
  }

  void stop() {
    stopped_ = true;
    asio::error_code ignored;
    if (acceptor_.is_open()) unlink(path_.c_str());
    acceptor_.close(ignored);
    pause_.cancel();
    for (auto& [id, client] : clients_) client->stream->close();
    clients_.clear();
  }

  void serve(std::shared_ptr<ApiStream> stream, const std::string& user) {
    auto client = std::make_shared<Client>();
    client->stream = std::move(stream);
    client->elsewhere = true;
    client->account = {to_utf8(user), {}, true};
    if (stopped_ || clients_.size() >= clients_max) return client->stream->close();
    read(add(client), client);
  }

  void send(uint64_t id, std::string response, bool is_event) {
    auto it = clients_.find(id);
    if (it == clients_.end()) return;
    Client& c = *it->second;
    if (is_event) c.last_dropped.clear();
    if (is_event && c.dropped > 0) {  // messages that follow one another are merged
      api::Response marked;
      marked.mutable_event()->set_dropped(c.dropped);
      marked.AppendToString(&response);
    }
    const bool full = c.queued > 0 && c.queued + response.size() > queue_bytes_max;
    const bool limited = !c.account.administrator && c.refused.empty();
    const size_t of_user = limited ? queued_for(c.uid) : 0;
    const bool user_full = of_user > 0 && of_user + response.size() > reader_queue_bytes_max;
    if (is_event && (full || user_full)) {
      ++c.dropped;
      if (!user_full) c.last_dropped = make_frame(response);
      return;
    }
    if (full) return close(id);
    if (is_event) c.dropped = 0;
    if (user_full)
      response = refusal(c.question, fmt::format("Cannot answer the request: user '{}' has too many unread "
                                                 "responses on other connections to holdfastd",
                                                 c.account.user));
    c.queued += c.queue.emplace_back(make_frame(response)).size();
    if (!c.writing) write(id, it->second);
    if (!is_event) answered(id, it->second);
  }

 private:
  void accept() {
    acceptor_.async_accept([self = shared_from_this()](asio::error_code error, Socket socket) {
      if (self->stopped_) return;
      if (!error) {
        self->identify(std::move(socket));
        self->accept();
        return;
      }
      self->pause_.expires_after(accept_pause);
      self->pause_.async_wait([self](asio::error_code) {
        if (!self->stopped_) self->accept();
      });
    });
  }

  void identify(Socket socket) {
    ucred who{};
    socklen_t size = sizeof who;
    if (getsockopt(socket.native_handle(), SOL_SOCKET, SO_PEERCRED, &who, &size) != 0) return;
    auto groups = who.uid == 0 ? std::vector<gid_t>() : groups_of(socket.native_handle());
    auto client = std::make_shared<Client>();
    client->uid = who.uid;
    client->stream = std::make_shared<LocalStream>(std::move(socket));
    client->refused = no_room_for(who.uid);
    const bool refused = !client->refused.empty();
    if (refused && std::count_if(clients_.begin(), clients_.end(), [](const auto& other) {
                     return !other.second->refused.empty();
                   }) >= refused_max)
      return client->stream->close();
    const uint64_t id = add(client);
    if (refused) {
      read(id, client);
      return end_later(id);
    }
    accounts_.look_up(who, std::move(groups), [weak = weak_from_this(), id](Account account) {
      if (auto self = weak.lock()) self->know(id, std::move(account));
    });
  }

  uint64_t add(const std::shared_ptr<Client>& client) {
    clients_[next_] = client;
    return next_++;
  }

  void know(uint64_t id, Account account) {
    auto it = clients_.find(id);
    if (it == clients_.end()) return;
    it->second->account = std::move(account);
    read(id, it->second);
  }

  // Empty: there is. Members of holdfast-admin count as anybody: only their names tell them apart.
  std::string no_room_for(uid_t uid) const {
    size_t all = 0, readers = 0, own = 0;
    for (const auto& [id, client] : clients_) {
      if (!client->refused.empty()) continue;
      ++all;
      readers += client->uid != 0;
      own += client->uid == uid;
    }
    if (all >= clients_max)
      return fmt::format("Cannot accept the connection: holdfastd has reached its limit of {} connections",
                         all);
    if (uid == 0) return {};
    if (own >= of_one_reader_max)
      return fmt::format(
          "Cannot accept the connection: this user has reached the limit of {} connections to holdfastd",
          own);
    return readers >= readers_max ? fmt::format(
                                        "Cannot accept the connection: non-root users have reached the limit "
                                        "of {} connections to holdfastd",
                                        readers)
                                  : "";
  }

  size_t queued_for(uid_t uid) const {
    size_t bytes = 0;
    for (const auto& [id, client] : clients_)
      if (client->uid == uid) bytes += client->queued + client->last_dropped.size();
    return bytes;
  }

  // One that is refused, and asks nothing.
  void end_later(uint64_t id) {
    auto timer = std::make_shared<asio::steady_timer>(io_, refusal_patience);
    timer->async_wait([weak = weak_from_this(), id, timer](asio::error_code) {
      if (auto self = weak.lock(); self && !self->stopped_) self->close(id);
    });
  }

  void close(uint64_t id) {
    auto it = clients_.find(id);
    if (it == clients_.end()) return;
    it->second->stream->close();
    clients_.erase(it);
    handlers_.on_closed(id);
  }

  void read(uint64_t id, const std::shared_ptr<Client>& client) {
    client->stream->read(
        client->head.data(), frame_prefix_bytes, [self = shared_from_this(), id, client](bool good) {
          if (self->stopped_) return;
          const size_t size = frame_length(client->head);
          if (!good || size > skipped_bytes_max) return self->close(id);
          const size_t most = client->account.administrator ? request_bytes_max : reader_request_bytes_max;
          if (size > most) return self->refuse_size(id, client, size, most);
          client->body.resize(size);
          client->stream->read(client->body.data(), size, [self, id, client](bool whole) {
            if (!self->stopped_) whole ? self->take(id, client) : self->close(id);
          });
        });
  }

  // Who has not sent all of it does not read an answer yet.
  void refuse_size(uint64_t id, const std::shared_ptr<Client>& client, size_t left, size_t most) {
    client->body.resize(std::min(left, skipped_at_once_bytes));
    client->stream->read(
        client->body.data(), client->body.size(),
        [self = shared_from_this(), id, client, left, most](bool good) {
          if (self->stopped_) return;
          if (!good) return self->close(id);
          if (client->refused.empty()) {
            api::Request begun;  // its number comes first
            (void)begun.ParsePartialFromString(client->body);
            client->question = begun.id();
            client->refused = fmt::format(
                "Cannot accept the request: its size exceeds the limit of {} KiB for this user", most >> 10);
          }
          if (const size_t rest = left - client->body.size(); rest > 0)
            return self->refuse_size(id, client, rest, most);
          self->send(id, refusal(client->question, client->refused), false);
        });
  }

  void take(uint64_t id, const std::shared_ptr<Client>& client) {
    api::Request request;
    if (!request.ParseFromString(client->body)) return close(id);
    client->question = request.id();
    if (!client->refused.empty()) return send(id, refusal(request.id(), client->refused), false);
    if (client->account.administrator || !request.has_subscribe())
      return pass(id, client, std::move(request));
    auto timer = std::make_shared<asio::steady_timer>(io_, turn_of(client->uid));
    timer->async_wait([weak = weak_from_this(), id, client, timer, request](asio::error_code) {
      const auto self = weak.lock();
      if (self && !self->stopped_ && self->clients_.contains(id)) self->pass(id, client, request);
    });
  }

  // When this user may subscribe again.
  std::chrono::steady_clock::time_point turn_of(uid_t uid) {
    const auto now = std::chrono::steady_clock::now();
    std::erase_if(turns_, [&](const auto& turn) { return turn.second <= now; });
    auto& turn = turns_.try_emplace(uid, now).first->second;
    turn += subscription_pause;
    return turn - subscriptions_in_a_row * subscription_pause;
  }

  void pass(uint64_t id, const std::shared_ptr<Client>& client, api::Request request) {
    // It becomes a part of updates: half a character would make them unreadable for everybody.
    const Account& account = client->account;
    std::string who =
        account.user + " via " + (request.client().empty() ? "the API" : in_one_line(request.client(), 64));
    const bool goes_on = account.administrator || request.has_subscribe();
    handlers_.on_request(id, std::move(request),
                         core::Asker{account.administrator, account.user, account.groups, client->elsewhere},
                         std::move(who));
    if (goes_on)
      read(id, client);
    else
      client->waits = true;
  }

  void answered(uint64_t id, const std::shared_ptr<Client>& client) {
    if (std::exchange(client->waits, false)) read(id, client);
  }

  void write(uint64_t id, const std::shared_ptr<Client>& client) {
    client->writing = true;
    client->stream->write(client->queue.front(), [self = shared_from_this(), id, client](bool good) {
      if (self->stopped_) return;
      if (!good) return self->close(id);
      client->queued -= client->queue.front().size();
      client->queue.pop_front();
      client->writing = false;
      if (client->queue.empty() && !client->last_dropped.empty()) {
        client->queued += client->queue.emplace_back(std::exchange(client->last_dropped, {})).size();
        client->dropped = 0;
      }
      if (!client->queue.empty()) return self->write(id, client);
      if (!client->refused.empty()) self->close(id);
    });
  }

  asio::io_context& io_;
  asio::local::stream_protocol::acceptor acceptor_;
  asio::steady_timer pause_;
  Accounts accounts_;
  std::string path_;
  Handlers handlers_;
  std::map<uint64_t, std::shared_ptr<Client>> clients_;
  std::map<uid_t, std::chrono::steady_clock::time_point> turns_;  // of those who subscribed lately
  uint64_t next_ = 1;
  bool stopped_ = false;
};

ApiSocket::ApiSocket(asio::io_context& io, std::string path, Handlers handlers)
    : impl_(std::make_shared<Impl>(io, std::move(path), std::move(handlers))) {}
ApiSocket::~ApiSocket() {
  impl_->stop();
}
Status ApiSocket::start() {
  return impl_->start();
}
void ApiSocket::serve(std::shared_ptr<ApiStream> stream, const std::string& user) {
  impl_->serve(std::move(stream), user);
}
void ApiSocket::send(uint64_t client, const api::Response& response) {
  impl_->send(client, response.SerializeAsString(), response.has_event());
}
void ApiSocket::send(uint64_t client, std::string response, bool is_event) {
  impl_->send(client, std::move(response), is_event);
}

}  // namespace holdfast
