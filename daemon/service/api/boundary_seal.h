// BoundarySeal: administrators see the files of resources as they are, the core and the quorum LUN sealed
// with the cluster's key; a node that enrolls gets that key. The work has a thread of its own: 16 MiB would
// keep the core from its heartbeats for some tens of milliseconds, and the disk with the key may hang.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "proto/api.pb.h"
#include "service/transport/transport.h"
#include "storage/files/file_seal.h"

namespace holdfast {

class BoundarySeal {
 public:
  // Everything is called on `io`, and nothing after the end of this object.
  BoundarySeal(asio::io_context& io, const std::string& tls_dir);

  // What `give_files` of the request holds.
  void seal(api::Request request, std::function<void(Result<api::Request>)> then);
  // `files` of the response.
  void open(api::Response response, std::function<void(Result<api::Response>)> then);
  // `enroll`, with the key in its answers. Without it nobody enrolls, and no token is used up.
  AsyncEnrollHandler with_key(AsyncEnrollHandler enroll);

 private:
  template <typename T>
  void run(std::function<Result<T>(FileSeal&)> work, std::function<void(Result<T>)> then);

  std::shared_ptr<FileSeal> seal_;  // of the thread
  Background worker_;
};

}  // namespace holdfast
