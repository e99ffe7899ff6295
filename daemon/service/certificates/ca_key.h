// Keeps the CA key on two nodes, so that certificates can still be renewed after the loss of one machine.
// Each node records in the database whether it has the key. The member with the key and the lowest id signs
// certificate requests, and sends a sealed copy to a second node. Key and file operations run on a worker
// thread.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "pki/pki.h"
#include "pki/sealed_box.h"
#include "service/certificates/renewal.h"

namespace holdfast {

class CaKey {
 public:
  struct Callbacks {
    Propose propose;
    std::function<void(NodeId to, const std::string& sealed_key)> give;
    // Called when this node gains or loses the CA key.
    std::function<void(const std::optional<pki::KeyPair>& ca)> have;
  };
  CaKey(asio::io_context& io, std::string tls_dir, std::string ca_pem, NodeId self, Callbacks callbacks);
  ~CaKey() { results_.close(); }
  CaKey(const CaKey&) = delete;
  CaKey& operator=(const CaKey&) = delete;

  // Call regularly while this node is a member.
  void poll(const core::Tree& tree, NodeSet members, Instant now);
  // Switches to another CA.
  void set_ca(std::string ca_pem);
  // Whether a message from another node is a sealed CA key. No other message starts like a sealed box.
  static bool is_for(const std::string& payload) { return pki::is_box(payload); }
  // Stores a copy from another node. Invalid data is logged and ignored.
  void take(const std::string& sealed_key);

 private:
  // Seals the local copy again whenever checkpoint.key changes, also outside the cluster.
  void follow_checkpoint_key();
  void read();
  void found(Result<std::string> key);
  void record_possession(const core::Tree& tree);
  void sign(const core::Tree& tree);
  void answer(const RenewalRequest& request, const Result<std::string>& certificate_pem);
  void give_copy(const core::Tree& tree, NodeSet members);

  const std::string tls_dir_;
  std::string ca_pem_;
  const NodeId self_;
  Callbacks callbacks_;
  std::optional<pki::KeyPair> ca_;
  bool known_ = false;             // the key file has been checked
  bool recording_ = false;         // an update of HasAuthorityKey is pending
  int signing_ = 0;                // requests under way
  std::set<std::string> refused_;  // requests that cannot be signed
  std::string trouble_;            // the last logged problem with the key file
  Instant now_;                    // the time of the last poll
  Instant read_at_, give_at_;
  size_t checkpoint_key_hash_ = 0;
  NodeId given_to_;
  std::string not_given_;  // the last logged reason for not sending a copy
  asio::steady_timer key_timer_;
  LoopQueue results_;
  WorkerThread worker_{"authority"};
};

}  // namespace holdfast
