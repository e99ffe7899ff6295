#include "service/certificates/own_certificate.h"

#include <algorithm>
#include <utility>

#include "base/io/read_file.h"
#include "journal/journal.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast {
namespace {

constexpr Duration pause_min = Duration::seconds(5), pause_max = Duration::seconds(600);
// Warn this long before expiry, or a sixth of the lifetime before expiry if that is shorter.
constexpr int64_t warning_s = 30 * 86400;
// After a long downtime, give the renewal time to finish before warning.
constexpr Duration quiet_at_first = Duration::seconds(30);

// Updates node.pem. The certificate in use is in node.key, and a crash can leave this copy outdated.
Status copy_for_people(const std::string& tls_dir, const std::string& certificate_pem) {
  const std::string path = tls_dir + "/node.pem";
  if (const auto there = read_file(path); there && *there == certificate_pem) return {};
  return write_config_file(certificate_pem, path);
}

Result<OwnCertificate::Request> make_request(const std::string& node_name) {
  OwnCertificate::Request out;
  HOLDFAST_TRY(out.key_pem, pki::make_private_key());
  HOLDFAST_TRY(out.csr_pem, pki::make_csr(out.key_pem, node_name));
  return out;
}

}  // namespace

OwnCertificate::OwnCertificate(asio::io_context& io, const NodeConfig& config, pki::Credentials credentials,
                               Callbacks callbacks)
    : config_(config),
      credentials_(std::move(credentials)),
      callbacks_(std::move(callbacks)),
      pause_(pause_min, pause_max),
      results_(io) {
  if (const auto lifetime = pki::validity_of(credentials_.own.certificate_pem)) validity_ = *lifetime;
  worker_.post([tls_dir = config_.tls_dir, certificate = credentials_.own.certificate_pem] {
    if (auto copied = copy_for_people(tls_dir, certificate); !copied)
      log(Priority::warning,
          fmt::format("Cannot update the copy of the node certificate: {}. holdfastd does not need the copy",
                      copied.error().text()));
  });
}

void OwnCertificate::poll(const core::Tree& tree, NodeSet members, Instant now, int64_t now_unix) {
  now_ = now;
  if (warn_from_.is_never()) warn_from_ = now + quiet_at_first;
  warn(tree, members, now_unix);
  const std::string key = core::node_path(config_.node);
  if (busy_ || now < again_at_ || !renewal_is_known(tree) || !tree.exists(key)) return;
  const std::string asked = tree.get(key, core::node::CertificateRequest),
                    issued = tree.get(key, core::node::Certificate);
  const Duration lifetime = certificate_lifetime(tree);
  if (!issued.empty() && is_for_this_node(issued)) return install(issued, lifetime);
  const bool signed_by_old_ca =
      ca_replacement_step(tree) == core::AuthorityStep::believes_both &&
      !pki::check_signed_by(in_use(), tree.get("cluster", core::cluster::NextAuthority));
  if (signed_by_old_ca || (now_unix >= pki::renewal_due_unix(validity_, lifetime) && now >= renew_from_)) {
    if (next_.csr_pem.empty() || asked != next_.csr_pem) ask();
  } else if (!asked.empty() || !issued.empty()) {
    busy_ = true;
    propose(finish_renewal(config_.node),
            fmt::format("node '{}' finished renewing its certificate", config_.node_name));
  }
}

// The database can contain arbitrary values.
bool OwnCertificate::is_for_this_node(const std::string& certificate_pem) const {
  if (next_.key_pem.empty() || !pki::check_matches_key(certificate_pem, next_.key_pem)) return false;
  const auto identity = pki::read_identity(certificate_pem);
  return identity && identity->node == config_.node && identity->node_name == config_.node_name &&
         identity->cluster_id == config_.cluster_id &&
         pki::check_signed_by(certificate_pem, credentials_.authority_pem);
}

void OwnCertificate::ask() {
  busy_ = true;
  worker_.post([this, results = results_, name = config_.node_name, before = next_] {
    const auto made = before.csr_pem.empty() ? make_request(name) : before;
    results.post([this, made] {
      if (!made) return finish_step(fail(made.error()));
      next_ = *made;
      propose(ask_for_renewal(config_.node, next_.csr_pem),
              fmt::format("node '{}' requested a new certificate", config_.node_name));
    });
  });
}

void OwnCertificate::install(const std::string& certificate_pem, Duration lifetime) {
  busy_ = true;
  const pki::KeyPair own{certificate_pem, next_.key_pem};
  worker_.post([this, results = results_, tls_dir = config_.tls_dir, own, lifetime] {
    Status written = write_config_file(pki::key_file_text(own), tls_dir + "/node.key");
    if (written) written = copy_for_people(tls_dir, own.certificate_pem);
    results.post([this, written, own, lifetime] {
      const Status used = written ? callbacks_.use(own) : written;
      if (!used) return finish_step(used);
      credentials_.own = own;
      validity_ = *pki::validity_of(own.certificate_pem);
      next_ = {};
      renew_from_ = now_ + lifetime / 3;
      log(Priority::notice,
          fmt::format("Renewed the certificate of this node; the new certificate expires on {}",
                      format_utc(validity_.expires_unix, "%F")));
      propose(finish_renewal(config_.node),
              fmt::format("node '{}' finished renewing its certificate", config_.node_name));
    });
  });
}

// The callback runs inside a step of the core, so it defers its work.
void OwnCertificate::propose(core::Transaction change, std::string cause) {
  callbacks_.propose(std::move(change), std::move(cause), [this, results = results_](const Status& done) {
    results.post([this, done] { finish_step(done); });
  });
}

void OwnCertificate::finish_step(const Status& step) {
  busy_ = false;
  const std::string trouble = step ? "" : step.error().text();
  if (step)
    pause_.start_over();
  else
    again_at_ = now_ + pause_.next();
  if (trouble != std::exchange(trouble_, trouble) && !trouble.empty())
    log(Priority::warning, fmt::format("Cannot renew the certificate of this node, retrying: {}", trouble));
}

void OwnCertificate::warn(const core::Tree& tree, NodeSet members, int64_t now_unix) {
  const int64_t end = validity_.expires_unix, sixth = (end - validity_.issued_unix) / 6;
  std::string why;
  if (end - now_unix < std::min(warning_s, sixth) && now_ >= warn_from_)
    why = fmt::format("The certificate of this node expires on {} and has not been renewed: {}",
                      format_utc(end, "%F"), trouble_.empty() ? why_not_renewed(tree, members) : trouble_);
  if (why != std::exchange(logged_warning_, why) && !why.empty()) log(Priority::warning, why);
  callbacks_.notice(why);
}

}  // namespace holdfast
