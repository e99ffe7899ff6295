// ApiSocket: the local socket of the cluster API, and its clients on other nodes. Frames: u32 little-endian
// length, then an api::Request or Response. Peer credentials say who asks: root and group holdfast-admin may
// change everything. Everything runs on the caller's io_context.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/error.h"
#include "model/database/access.h"
#include "proto/api.pb.h"
#include "service/transport/wire/api_stream.h"

namespace asio {
class io_context;
}

namespace holdfast {

class ApiSocket {
 public:
  struct Handlers {
    // `who`: "root via holdfast".
    std::function<void(uint64_t client, api::Request request, core::Asker asker, std::string who)> on_request;
    std::function<void(uint64_t client)> on_closed;
  };
  ApiSocket(asio::io_context& io, std::string path, Handlers handlers);
  ~ApiSocket();
  // Replaces a stale socket file. io: the folder is missing or not writable.
  Status start();
  // A client that came another way, served like a local one. It is an administrator; `user`: "root@n2".
  void serve(std::shared_ptr<ApiStream> stream, const std::string& user);
  // Answers are queued up to 4 MiB a client. Beyond that, events are dropped except the newest, which says
  // how many. A client that does not even take its answers is closed. Limits of those who may only read, and
  // of members of holdfast-admin until their names are known: docs/reference/api.md.
  void send(uint64_t client, const api::Response& response);
  // The same, of a thread that has written it out already.
  void send(uint64_t client, std::string response, bool is_event);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace holdfast
