// Performs this node's steps of a CA replacement while the cluster runs. The node trusts both CAs, obtains a
// certificate from the new CA (own_certificate.h), and then trusts only the new CA. Each step is derived from
// the local files and the database, so the next poll resumes after any interruption. See
// docs/internals/protocols/transport.md.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "service/certificates/renewal.h"

namespace holdfast {

class CaReplacement {
 public:
  struct Callbacks {
    Propose propose;
    std::function<Status(const std::string& ca_pem)> trust;  // the CAs to trust, newest first
    std::function<void(const std::string& trouble)> notice;  // for the status; empty clears it
  };
  CaReplacement(asio::io_context& io, std::string tls_dir, std::string ca_pem, NodeId self,
                Callbacks callbacks);
  ~CaReplacement() { results_.close(); }
  CaReplacement(const CaReplacement&) = delete;
  CaReplacement& operator=(const CaReplacement&) = delete;

  // Call regularly while this node is a member. `certificate_pem` is the certificate in use.
  void poll(const core::Tree& tree, const std::string& certificate_pem);

 private:
  void trust(const std::string& ca_pem);
  void propose(core::Edit& edit, const std::string& next, std::string cause);
  void finish_step(const Status& step);

  const std::string tls_dir_;
  std::string ca_pem_;
  const NodeId self_;
  Callbacks callbacks_;
  bool busy_ = false;  // a step is under way
  LoopQueue results_;
  WorkerThread worker_{"next-authority"};
};

}  // namespace holdfast
