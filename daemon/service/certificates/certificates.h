// Renews the certificate of this node, keeps and replaces the CA, and enrolls new nodes.
#pragma once
#include "check/node/preflight.h"
#include "service/api/boundary_seal.h"
#include "service/certificates/ca_key.h"
#include "service/certificates/ca_replacement.h"
#include "service/certificates/own_certificate.h"
#include "service/certificates/witness_trust.h"
#include "service/runtime/node_runtime.h"

namespace holdfast {

class Certificates {
 public:
  // All references must outlive this object. Problems are reported through `preflight`.
  Certificates(asio::io_context& io, NodeRuntime& runtime, const pki::Credentials& credentials,
               Transport& transport, BoundarySeal& seal, NodePreflight& preflight,
               std::shared_ptr<const witness::Peers> witness_peers);

  // Call regularly while the node is a member.
  void poll();
  // Call after each update while the node is a member. A new witness and an eviction cannot wait for the next
  // poll.
  void follow(const std::vector<core::ChangeNotice>& notices);
  void accept_ca_key(const std::string& sealed) { ca_key_.take(sealed); }
  int64_t expires_unix() const { return own_.expires_unix(); }

 private:
  bool update_witnesses();
  Status trust(const std::string& ca_pem);
  void offer_enrollment(const std::optional<pki::KeyPair>& ca);
  void enroll(const pki::KeyPair& ca, const pki::EnrollAsk& request, const EnrollDone& reply);

  NodeRuntime& runtime_;
  Transport& transport_;
  BoundarySeal& seal_;
  CaKey ca_key_;
  OwnCertificate own_;
  CaReplacement ca_change_;
  WitnessTrust witnesses_;
};

}  // namespace holdfast
