// Renews the certificate of this node after two thirds of its lifetime. New sessions use the new certificate,
// and existing sessions continue. Key and file operations run on a worker thread.
#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "base/time/backoff.h"
#include "config/node_config.h"
#include "pki/certificate_life.h"
#include "pki/pki.h"
#include "service/certificates/renewal.h"

namespace holdfast {

class OwnCertificate {
 public:
  struct Callbacks {
    Propose propose;
    std::function<Status(const pki::KeyPair&)> use;          // for new sessions
    std::function<void(const std::string& trouble)> notice;  // for the status; empty clears it
  };
  // `credentials` must be the valid credentials from the TLS directory.
  OwnCertificate(asio::io_context& io, const NodeConfig& config, pki::Credentials credentials,
                 Callbacks callbacks);
  ~OwnCertificate() { results_.close(); }
  OwnCertificate(const OwnCertificate&) = delete;
  OwnCertificate& operator=(const OwnCertificate&) = delete;

  struct Request {
    std::string key_pem, csr_pem;
  };

  // Call regularly while this node is a member.
  void poll(const core::Tree& tree, NodeSet members, Instant now, int64_t now_unix);
  void trust(std::string authority_pem) { credentials_.authority_pem = std::move(authority_pem); }
  const std::string& in_use() const { return credentials_.own.certificate_pem; }
  int64_t expires_unix() const { return validity_.expires_unix; }

 private:
  bool is_for_this_node(const std::string& certificate_pem) const;
  void ask();
  void install(const std::string& certificate_pem, Duration lifetime);
  void propose(core::Transaction change, std::string cause);
  void finish_step(const Status& step);
  void warn(const core::Tree& tree, NodeSet members, int64_t now_unix);

  const NodeConfig config_;
  pki::Credentials credentials_;
  pki::CertificateValidity validity_;  // of the certificate in use
  Callbacks callbacks_;
  Request next_;       // empty unless a renewal is pending
  bool busy_ = false;  // a step is under way
  Instant now_;        // the time of the last poll
  Backoff pause_;
  Instant again_at_;    // when to retry a failed step
  Instant renew_from_;  // prevents endless renewals if the clock is years ahead
  Instant warn_from_;
  std::string trouble_;  // the error of the last step
  std::string logged_warning_;
  LoopQueue results_;
  WorkerThread worker_{"certificate"};
};

}  // namespace holdfast
