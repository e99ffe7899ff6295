// OwnCertificate: this node's certificate is renewed at two thirds of its life, while everything goes on: new
// sessions show the new one, running ones live on. Keys and files have a thread of their own.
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
  struct Ways {
    Propose propose;
    std::function<Status(const pki::KeyPair&)> use;          // for new sessions
    std::function<void(const std::string& trouble)> notice;  // for the status; empty: there is none
  };
  // `credentials`: as they were loaded, and good.
  OwnCertificate(asio::io_context& io, const NodeConfig& config, pki::Credentials credentials, Ways ways);
  ~OwnCertificate() { results_.close(); }
  OwnCertificate(const OwnCertificate&) = delete;
  OwnCertificate& operator=(const OwnCertificate&) = delete;

  struct Request {
    std::string key_pem, csr_pem;
  };

  // From time to time, while this node is a member.
  void look(const core::Tree& tree, NodeSet members, Instant now, int64_t now_unix);
  void believe(std::string authority_pem) { credentials_.authority_pem = std::move(authority_pem); }
  const std::string& in_use() const { return credentials_.own.certificate_pem; }
  int64_t ends_unix() const { return life_.ends_unix; }

 private:
  bool is_for_this_node(const std::string& certificate_pem) const;
  void ask();
  void install(const std::string& certificate_pem, Duration life);
  void propose(core::Transaction change, const char* what);
  void ended(const Status& step);
  void warn(const core::Tree& tree, NodeSet members, int64_t now_unix);

  const NodeConfig config_;
  pki::Credentials credentials_;
  pki::CertificateLife life_;  // of the certificate in use
  Ways ways_;
  Request next_;       // empty: none was made, or its certificate is in use
  bool busy_ = false;  // a step is under way
  Instant now_;        // of the last look
  Backoff pause_;
  Instant again_at_;    // after a step that failed
  Instant renew_from_;  // a clock that is years ahead must not renew it again and again
  Instant warn_from_;
  std::string trouble_;  // of the last step
  std::string said_;
  LoopQueue results_;
  WorkerThread lane_{"certificate"};
};

}  // namespace holdfast
