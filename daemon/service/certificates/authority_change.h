// AuthorityChange: this node's part when the certificate authority is replaced, while everything goes on. It
// believes the new one beside the old, gets a certificate of it (own_certificate.h), and then believes the
// new one alone. Each step follows from its files and the database, so whatever ends in between, the next
// look goes on. docs/protocols/transport.md.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "service/certificates/renewal.h"

namespace holdfast {

class AuthorityChange {
 public:
  struct Ways {
    Propose propose;
    std::function<Status(const std::string& authority_pem)> believe;  // these, the newest first
    std::function<void(const std::string& trouble)> notice;           // for the status; empty: there is none
  };
  AuthorityChange(asio::io_context& io, std::string tls_dir, std::string authority_pem, NodeId self,
                  Ways ways);
  ~AuthorityChange() { results_.close(); }
  AuthorityChange(const AuthorityChange&) = delete;
  AuthorityChange& operator=(const AuthorityChange&) = delete;

  // From time to time, while this node is a member. `certificate_pem`: the one that it shows.
  void look(const core::Tree& tree, const std::string& certificate_pem);

 private:
  void believe(const std::string& authority_pem);
  void propose(core::Edit& edit, const std::string& next, std::string cause);
  void ended(const Status& step);

  const std::string tls_dir_;
  std::string authority_pem_;
  const NodeId self_;
  Ways ways_;
  bool busy_ = false;  // a step is under way
  LoopQueue results_;
  WorkerThread lane_{"next-authority"};
};

}  // namespace holdfast
