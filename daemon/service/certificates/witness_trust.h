// Sends the CA and the revoked certificates to the file witnesses, and sets up the witness on this node.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/threads/loop_queue.h"
#include "model/database/tree.h"
#include "witness/client/names.h"

namespace holdfast {

class WitnessTrust {
 public:
  // `notice` receives a problem for the status, or an empty string.
  WitnessTrust(asio::io_context& io, NodeConfig config, std::shared_ptr<const witness::Peers> peers,
               std::function<void(const std::string&)> notice);
  ~WitnessTrust() { results_.close(); }
  WitnessTrust(const WitnessTrust&) = delete;
  WitnessTrust& operator=(const WitnessTrust&) = delete;

  // Call regularly while this node is a member, and when the witnesses change. `certificate_pem` is the
  // certificate in use. Returns true if all file witnesses are up to date. A CA replacement must wait for
  // that, or it would lock the nodes out.
  bool poll(const core::Tree& tree, Sequence committed, const std::string& certificate_pem);

 private:
  struct Delivery {
    std::string state;  // the inputs of the last successful delivery
    Instant repeat_at;
    std::string problem;
    bool is_running = false;
  };
  void deliver(const std::string& device, const core::Tree& tree, Sequence committed,
               const std::string& state);

  const NodeConfig config_;
  const std::shared_ptr<const witness::Peers> peers_;
  const std::function<void(const std::string&)> notice_;
  std::map<std::string, Delivery> deliveries_;
  LoopQueue results_;
  std::unique_ptr<ThreadPool> threads_;  // only in a cluster with a file witness
};

}  // namespace holdfast
