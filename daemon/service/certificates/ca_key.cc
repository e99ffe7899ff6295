#include "service/certificates/ca_key.h"

#include <utility>

#include "base/io/read_file.h"
#include "build_config.h"
#include "config/node_config.h"
#include "journal/journal.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "pki/certificate_life.h"
#include "storage/files/file_seal.h"

namespace holdfast {
namespace {

constexpr int copies = 2;
// An administrator may add or remove the file.
constexpr Duration read_again = Duration::seconds(60);
// Long enough for the recipient of a copy to record that it has the key.
constexpr Duration give_again = Duration::seconds(60);

std::string path_in(const std::string& tls_dir) {
  return tls_dir + "/authority.key";
}

// The key is in plain text on the node that created the cluster. Copies are sealed.
Result<std::string> open_key(const FileSeal& seal, const std::string& stored, const std::string& ca_pem) {
  HOLDFAST_TRY(std::string key, seal.open(stored));
  RETURN_IF_ERROR(pki::check_matches_key(ca_pem, key));
  return key;
}

// A problem with the checkpoint key is reported when that key is used.
FileSeal read_seal(const std::string& tls_dir) {
  FileSeal seal(tls_dir);
  (void)seal.refresh();
  return seal;
}

// `known` is the key in memory, if any. It replaces a copy whose checkpoint key has been removed.
Result<std::string> read_key(const std::string& tls_dir, const std::string& ca_pem,
                             const std::string& known = {}) {
  const std::string path = path_in(tls_dir);
  HOLDFAST_TRY(const std::string stored, read_file(path));
  const FileSeal seal = read_seal(tls_dir);
  auto key = open_key(seal, stored, ca_pem);
  if (!key && key.error().code == ErrorCode::not_found && !known.empty()) key = known;
  if (!key) return fail(fmt::format("Cannot use the CA key {}", path), key.error());
  // Seal the copy with the current checkpoint key, because the older key will be removed eventually.
  if (pki::is_box(stored) && !seal.key_name().empty() && pki::box_key_name(stored) != seal.key_name()) {
    const auto resealed = seal.seal(*key);
    if (const Status kept = resealed ? write_config_file(*resealed, path) : fail(resealed.error()); !kept)
      log(Priority::warning, fmt::format("Cannot encrypt {} with the new checkpoint key, so the old key is "
                                         "still needed: {}. Keep the old key in checkpoint.key",
                                         path, kept.error().text()));
  }
  return key;
}

Status keep_copy(const std::string& tls_dir, const std::string& ca_pem, const std::string& sealed) {
  if (read_key(tls_dir, ca_pem)) return {};
  RETURN_IF_ERROR(open_key(read_seal(tls_dir), sealed, ca_pem));
  RETURN_IF_ERROR(write_config_file(sealed, path_in(tls_dir)));
  log(Priority::notice, "Stored a copy of the CA key on this node");
  return {};
}

}  // namespace

CaKey::CaKey(asio::io_context& io, std::string tls_dir, std::string ca_pem, NodeId self, Callbacks callbacks)
    : tls_dir_(std::move(tls_dir)),
      ca_pem_(std::move(ca_pem)),
      self_(self),
      callbacks_(std::move(callbacks)),
      key_timer_(io),
      results_(io) {
  read();
  follow_checkpoint_key();
}

void CaKey::read() {
  read_at_ = now_ + read_again;
  worker_.post(
      [this, results = results_, tls_dir = tls_dir_, ca = ca_pem_, known = ca_ ? ca_->private_key_pem : ""] {
        results.post([this, ca, key = read_key(tls_dir, ca, known)] {
          if (ca == ca_pem_) found(key);
        });
      });
}

void CaKey::follow_checkpoint_key() {
  worker_.post([this, results = results_, tls_dir = tls_dir_] {
    results.post([this, text = read_file(tls_dir + "/" + checkpoint_key_file).value_or("")] {
      key_timer_.expires_after(std::chrono::seconds(1));
      key_timer_.async_wait([this, results = results_](asio::error_code cancelled) {
        if (!cancelled) results.post([this] { follow_checkpoint_key(); });
      });
      const size_t hash = std::hash<std::string>{}(text);
      if (std::exchange(checkpoint_key_hash_, hash) != hash) read();
    });
  });
}

void CaKey::set_ca(std::string ca_pem) {
  if (ca_pem == ca_pem_) return;
  ca_pem_ = std::move(ca_pem);
  ca_.reset();
  callbacks_.have(ca_);
  known_ = false;
  give_at_ = {};
  read();
}

void CaKey::found(Result<std::string> key) {
  known_ = true;
  const std::string trouble = key || key.error().code == ErrorCode::not_found ? "" : key.error().text();
  if (trouble != std::exchange(trouble_, trouble) && !trouble.empty())
    log(Priority::warning,
        fmt::format("This node cannot sign certificates: {}. Check the CA with: holdfast cluster authority",
                    trouble));
  if (key.has_value() == ca_.has_value()) return;
  ca_.reset();
  if (key) ca_ = pki::KeyPair{ca_pem_, std::move(*key)};
  callbacks_.have(ca_);
}

void CaKey::take(const std::string& sealed_key) {
  worker_.post([tls_dir = tls_dir_, ca = ca_pem_, sealed_key] {
    if (auto kept = keep_copy(tls_dir, ca, sealed_key); !kept)
      log(Priority::warning, fmt::format("Cannot store a copy of the CA key on this node: {}. Check the CA "
                                         "with: holdfast cluster authority",
                                         kept.error().text()));
  });
  read();
}

void CaKey::poll(const core::Tree& tree, NodeSet members, Instant now) {
  now_ = now;
  if (now >= read_at_) read();
  const std::string own = core::node_path(self_);
  if (!known_ || recording_ || !renewal_is_known(tree) || !tree.exists(own)) return;
  if (tree.get(own, core::node::HasAuthorityKey) != ca_.has_value()) return record_possession(tree);
  // The status warns only after a node has confirmed that the key is missing.
  if (ca_key_nodes(tree).empty() && tree.find_value(own, core::node::HasAuthorityKey) == nullptr)
    return record_possession(tree);
  if ((ca_key_nodes(tree) & members).lowest() != self_) return;
  // A node that does not trust the new CA yet would be locked out.
  if (ca_replacement_step(tree) == core::AuthorityStep::none) return;
  sign(tree);
  give_copy(tree, members);
}

void CaKey::record_possession(const core::Tree& tree) {
  const bool has = ca_.has_value();
  const std::string own = core::node_path(self_);
  core::Edit edit;
  edit.require_key(own);
  edit.set(own, core::node::HasAuthorityKey, has);
  recording_ = true;
  callbacks_.propose(edit.done(),
                     has ? fmt::format("node '{}' has the CA key", core::node_name(tree, self_))
                         : fmt::format("node '{}' lacks the CA key", core::node_name(tree, self_)),
                     [this, results = results_](const Status&) {  // the next check retries a failed update
                       results.post([this] { recording_ = false; });
                     });
}

void CaKey::sign(const core::Tree& tree) {
  if (signing_ != 0) return;
  const std::vector<RenewalRequest> requests = renewal_requests(tree);
  if (requests.empty()) refused_.clear();
  for (const auto& request : requests) {
    if (refused_.contains(request.csr_pem)) continue;
    ++signing_;
    worker_.post([this, results = results_, ca = *ca_, request,
                  cluster = tree.get("cluster", core::cluster::Id), lifetime = certificate_lifetime(tree)] {
      results.post([this, request,
                    certificate = pki::sign_csr(ca, request.csr_pem, request.node_name, request.node, cluster,
                                                lifetime)] { answer(request, certificate); });
    });
  }
}

void CaKey::answer(const RenewalRequest& request, const Result<std::string>& certificate_pem) {
  if (!certificate_pem) {
    --signing_;
    refused_.insert(request.csr_pem);
    return log(
        Priority::warning,
        fmt::format(
            "Cannot renew the certificate of node '{}': {}. Check the CA with: holdfast cluster authority",
            request.node_name, certificate_pem.error().text()));
  }
  callbacks_.propose(answer_renewal(request, *certificate_pem),
                     fmt::format("the certificate of node '{}' was renewed", request.node_name),
                     [this, results = results_, name = request.node_name](const Status& done) {
                       if (!done)
                         log(Priority::warning,
                             fmt::format("Cannot store the renewed certificate of node '{}', retrying: {}",
                                         name, done.error().text()));
                       results.post([this] { --signing_; });
                     });
}

// Tries the nodes in turn, because a node with a full disk cannot store the copy.
void CaKey::give_copy(const core::Tree& tree, NodeSet members) {
  const NodeSet having = ca_key_nodes(tree), others = members - having;
  if (having.size() >= copies || others.empty() || now_ < give_at_) return;
  give_at_ = now_ + give_again;
  NodeSet next;
  for (const NodeId node : others)
    if (node > given_to_) next.add(node);
  given_to_ = (next.empty() ? others : next).lowest();
  worker_.post([this, results = results_, tls_dir = tls_dir_, key = ca_->private_key_pem, to = given_to_] {
    results.post([this, to, sealed = read_seal(tls_dir).seal(key)] {
      const std::string trouble = !sealed ? sealed.error().text()
                                  : !is_for(*sealed)
                                      ? "the cluster has no checkpoint key to encrypt the copy with"
                                      : "";
      if (trouble.empty()) return callbacks_.give(to, *sealed);
      if (trouble != std::exchange(not_given_, trouble))
        log(Priority::warning,
            fmt::format("Cannot copy the CA key to a second node: {}. See " HOLDFAST_DOC_DIR
                        "/guides/checkpoint-key.md",
                        trouble));
    });
  });
}

}  // namespace holdfast
