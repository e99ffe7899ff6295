// libholdfast: talk to the cluster service of this machine (daemon/proto/api.proto over
// /run/holdfast/holdfast.sock), or to that of another node (holdfast/elsewhere.h).
//
// Everybody may read; changes need root or the group holdfast-admin. One request at a time a connection,
// blocking with a deadline. Not thread-safe; several connections are cheap. Link with protobuf-lite: messages
// are passed as they are.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/error.h"
#include "base/time/time.h"
#include "proto/api.pb.h"

namespace holdfast::pki {
class TlsClient;
}

namespace holdfast::client {

// $HOLDFAST_SOCKET, or /run/holdfast/holdfast.sock.
std::string default_socket();

// "group-move" is GROUP_MOVE; NONE: there is no such command.
api::Command::Verb command_named(std::string name);

class Client {
 public:
  // `program` names the caller in the causes that events and `holdfast why` show.
  // Errors: unreachable (no service; the hint says how to start it), permission, timeout.
  static Result<Client> connect(const std::string& socket, Duration timeout, std::string program);
  // Over a connection to node `node`, which was found to be that.
  static Client over(pki::TlsClient connection, std::string node, std::string program);

  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  // Name of the node that answers, when it is another one; empty: the service of this machine.
  const std::string& node() const;

  // Sends the request (id and versions are filled in) and waits for its answer. An error that the service
  // reports becomes an Error with its code, message and hint. After timeout or connection_lost a change MAY
  // have happened, and this connection is closed.
  Result<api::Response> call(api::Request request, Duration timeout);

  // call() asks `advances` every two seconds while it waits. A true result restarts the timeout of that call.
  void while_waiting(std::function<bool()> advances);
  // command() then asks holdfastd what it still waits for, and passes each message to `show`.
  void on_progress(std::function<void(const std::string&)> show);

  Result<api::Status> status(Duration timeout);
  // Without the properties of groups and resources: much quicker in a large cluster.
  Result<api::Status> overview(Duration timeout);
  // Only who answers and its part in the cluster, however large that is.
  Result<api::Status> brief_status(Duration timeout);
  // The service waits up to command.wait_ms for the effect; `timeout` is for the answer beyond that.
  Result<api::Response> command(const api::Command& command, Duration timeout);
  Result<api::Explanation> why(const api::WhyRequest& about, Duration timeout);
  Result<api::Forecast> what_if(const api::WhatIf& supposed, Duration timeout);
  // Several commands as one update, all of them or none.
  Result<api::Response> apply(const api::Apply& changes, Duration timeout);
  // Of the keys at and below `prefix` those that this user may read; depth 1: down to its children, 0: all.
  Result<tree::Tree> read_tree(const std::string& prefix, Duration timeout, uint32_t depth = 0);
  // Who changed what; for administrators.
  Result<api::History> history(const api::HistoryRequest& wanted, Duration timeout);
  Result<api::Response> transact(const tree::Transaction& transaction, const std::string& cause,
                                 Duration timeout);

  // Turns this connection into a stream of events, beginning with those the service still has when `history`.
  Status subscribe(bool history, Duration timeout);
  Status subscribe(const api::Subscribe& wanted, Duration timeout);
  // Subscribes, and returns all events that holdfastd sends for the past.
  Result<std::vector<api::Event>> past_events(const api::Subscribe& wanted, Duration timeout);
  // Only what says that a status has changed: for whoever asks for the next one then.
  Status subscribe_to_changes(Duration timeout);
  // The next event. `timeout` without one: Error timeout, and the stream goes on. An event with dropped() > 0
  // says that so many before it were lost because this reader was slow: read the status again.
  Result<api::Event> next_event(Duration timeout);
  // Calls `each` until it returns false (ok) or the stream breaks (error).
  Status for_each_event(const std::function<bool(const api::Event&)>& each);

  // To wait in an event loop: readable = next_event() has something, perhaps part of an event.
  int descriptor() const;

 private:
  struct Connection;
  explicit Client(std::unique_ptr<Connection> connection);
  std::unique_ptr<Connection> connection_;
};

}  // namespace holdfast::client
