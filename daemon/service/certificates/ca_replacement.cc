#include "service/certificates/ca_replacement.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/io/read_file.h"
#include "config/node_config.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "pki/pki.h"

namespace holdfast {
namespace {

using Step = core::AuthorityStep;

// Installs the new CA key on the node where the command created it. Removes the old key on other nodes.
Status change_key(const std::string& tls_dir, const std::string& ca_pem) {
  const auto fits = [&](const Result<std::string>& key) {
    return key && pki::check_matches_key(ca_pem, *key);
  };
  const std::string path = tls_dir + "/authority.key", next = tls_dir + "/" + pki::next_authority_key_file;
  if (const auto key = read_file(next); fits(key)) {
    RETURN_IF_ERROR(write_config_file(*key, path));
    unlink(next.c_str());
  } else if (!fits(read_file(path)) && unlink(path.c_str()) != 0 && errno != ENOENT) {
    return fail(ErrorCode::io, fmt::format("Cannot remove the old CA key {}", path), errno);
  }
  return {};
}

}  // namespace

CaReplacement::CaReplacement(asio::io_context& io, std::string tls_dir, std::string ca_pem, NodeId self,
                             Callbacks callbacks)
    : tls_dir_(std::move(tls_dir)),
      ca_pem_(std::move(ca_pem)),
      self_(self),
      callbacks_(std::move(callbacks)),
      results_(io) {}

void CaReplacement::poll(const core::Tree& tree, const std::string& certificate_pem) {
  const auto all = ca_replacement_step(tree);
  const std::string own = core::node_path(self_);
  if (!all || busy_ || !tree.exists(own)) return;
  const std::string next = tree.get("cluster", core::cluster::NextAuthority);
  // The database can contain arbitrary values.
  if (pki::certificates_in(next) != std::vector{next})
    return finish_step(fail(ErrorCode::corrupt, "NextAuthority in the cluster database is not a certificate",
                            0, "Restart the replacement with: holdfast cluster authority --replace"));
  if (!ca_pem_.starts_with(next)) return trust(next + ca_pem_);
  const Step step = ca_pem_ == next                               ? Step::believes_new
                    : pki::check_signed_by(certificate_pem, next) ? Step::has_certificate
                                                                  : Step::believes_both;
  core::Edit edit;
  if (tree.get(own, core::node::AuthorityStep) != static_cast<uint64_t>(step)) {
    edit.require_key(own).set(own, core::node::AuthorityStep, static_cast<uint64_t>(step));
    propose(edit, next,
            fmt::format("node '{}' completed a step of the CA replacement", core::node_name(tree, self_)));
  } else if (step == Step::has_certificate && *all >= Step::has_certificate) {
    trust(next);
  } else if (*all == Step::believes_new) {
    edit.unset("cluster", core::cluster::NextAuthority);
    for (const auto& node : core::all_nodes(tree)) edit.unset(node.key, core::node::AuthorityStep);
    propose(edit, next, "the CA was replaced");
  }
}

void CaReplacement::trust(const std::string& ca_pem) {
  busy_ = true;
  const bool another = pki::fingerprint(ca_pem) != pki::fingerprint(ca_pem_);
  worker_.post([this, results = results_, tls_dir = tls_dir_, ca_pem, another] {
    Status written = another ? change_key(tls_dir, ca_pem) : Status();
    const std::string path = tls_dir + "/authority.pem";
    if (written) written = write_config_file(ca_pem, path);
    if (written && chmod(path.c_str(), 0644) != 0)
      written = fail(ErrorCode::io, fmt::format("Cannot make {} world-readable", path), errno);
    results.post([this, written, ca_pem] {
      const Status used = written ? callbacks_.trust(ca_pem) : written;
      if (used) ca_pem_ = ca_pem;
      finish_step(used);
    });
  });
}

// The callback runs inside a step of the core. Its result is ignored, because the next poll finds any
// remaining work.
void CaReplacement::propose(core::Edit& edit, const std::string& next, std::string cause) {
  busy_ = true;
  callbacks_.propose(
      edit.require_equal("cluster", core::cluster::NextAuthority, next).done(), std::move(cause),
      [this, results = results_](const Status&) { results.post([this] { finish_step({}); }); });
}

void CaReplacement::finish_step(const Status& step) {
  busy_ = false;
  callbacks_.notice(step ? "" : fmt::format("the node cannot switch to the new CA: {}", step.error().text()));
}

}  // namespace holdfast
