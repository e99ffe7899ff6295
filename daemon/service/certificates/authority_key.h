// AuthorityKey: the key that signs certificates of nodes lies on two nodes, so that the end of one machine
// does not end all renewals. A node that has it says so in the database; the lowest that is up answers
// requests for certificates, and gives a second node a sealed copy. Keys and files have a thread of their
// own.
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

class AuthorityKey {
 public:
  struct Ways {
    Propose propose;
    std::function<void(NodeId to, const std::string& sealed_key)> give;
    // Which one this node has, when that has changed.
    std::function<void(const std::optional<pki::KeyPair>& authority)> have;
  };
  AuthorityKey(asio::io_context& io, std::string tls_dir, std::string authority_pem, NodeId self, Ways ways);
  ~AuthorityKey() { results_.close(); }
  AuthorityKey(const AuthorityKey&) = delete;
  AuthorityKey& operator=(const AuthorityKey&) = delete;

  // From time to time, while this node is a member.
  void look(const core::Tree& tree, NodeSet members, Instant now);
  // The authority is another one from now on.
  void turn_to(std::string authority_pem);
  // Is it a message between them? It is the sealed key, and no other message begins as a sealed box does.
  static bool is_for(const std::string& payload) { return pki::is_box(payload); }
  // A copy from another node. Garbage does no harm.
  void take(const std::string& sealed_key);

 private:
  // Seals the local copy again whenever checkpoint.key changes, also outside the cluster.
  void follow_checkpoint_key();
  void read();
  void found(Result<std::string> key);
  void tell(const core::Tree& tree);
  void sign(const core::Tree& tree);
  void answer(const RenewalRequest& request, const Result<std::string>& certificate_pem);
  void give_copy(const core::Tree& tree, NodeSet members);

  const std::string tls_dir_;
  std::string authority_pem_;
  const NodeId self_;
  Ways ways_;
  std::optional<pki::KeyPair> authority_;
  bool known_ = false;             // whether there is one
  bool telling_ = false;           // the database
  int signing_ = 0;                // requests under way
  std::set<std::string> refused_;  // requests that cannot be signed
  std::string trouble_;            // with the file, that was logged
  Instant now_;                    // of the last look
  Instant read_at_, give_at_;
  size_t checkpoint_key_hash_ = 0;
  NodeId given_to_;
  std::string not_given_;  // why, that was logged
  asio::steady_timer key_timer_;
  LoopQueue results_;
  WorkerThread lane_{"authority"};
};

}  // namespace holdfast
