#include "service/certificates/certificates.h"
#include "base/time/clock.h"
#include "model/properties/fields.h"
#include "service/certificates/enrollment.h"

namespace holdfast {
namespace {

auto proposer(NodeRuntime& runtime) {
  return [&runtime](core::Transaction change, std::string cause, auto done) {
    runtime.deliver(core::TransactionAsked{std::move(change), std::move(cause), std::move(done)});
  };
}

}  // namespace

Certificates::Certificates(asio::io_context& io, NodeRuntime& runtime, const pki::Credentials& credentials,
                           Transport& transport, BoundarySeal& seal, NodePreflight& preflight,
                           std::shared_ptr<const witness::Peers> witness_peers)
    : runtime_(runtime),
      transport_(transport),
      seal_(seal),
      ca_key_(io, runtime.config().tls_dir, pki::certificates_in(credentials.authority_pem).front(),
              runtime.config().node,
              {proposer(runtime),
               // A key that is not sent now is offered again.
               [this](NodeId to, const std::string& key) { (void)transport_.send_message(to, 0, key); },
               [this](const auto& ca) { offer_enrollment(ca); }}),
      own_(io, runtime.config(), credentials,
           {proposer(runtime),
            [this](const auto& own) {
              return transport_.set_certificate(own.certificate_pem, own.private_key_pem);
            },
            [&preflight](const std::string& problem) { preflight.notice("certificate", problem); }}),
      ca_change_(io, runtime.config().tls_dir, credentials.authority_pem, runtime.config().node,
                 {proposer(runtime), [this](const std::string& ca_pem) { return trust(ca_pem); },
                  [&preflight](const std::string& problem) { preflight.notice("authority", problem); }}),
      witnesses_(io, runtime.config(), std::move(witness_peers),
                 [&preflight](const std::string& problem) { preflight.notice("witnesses", problem); }) {}

bool Certificates::update_witnesses() {
  return witnesses_.poll(runtime_.core().tree(), runtime_.core().updates().committed(), own_.in_use());
}

void Certificates::follow(const std::vector<core::ChangeNotice>& notices) {
  const auto concerns_witnesses = [](const core::ChangeNotice& notice) {
    return notice.key.starts_with("revoked/") || notice.name == core::cluster::WantedWitnesses ||
           notice.name == core::cluster::QuorumReplaceBy;
  };
  if (std::ranges::any_of(notices, concerns_witnesses)) update_witnesses();
}

void Certificates::poll() {
  const core::Tree& tree = runtime_.core().tree();
  const NodeSet members = runtime_.core().membership().view().set();
  if (update_witnesses()) ca_change_.poll(tree, own_.in_use());
  ca_key_.poll(tree, members, uptime_now());
  own_.poll(tree, members, uptime_now(), time(nullptr));
}

Status Certificates::trust(const std::string& ca_pem) {
  RETURN_IF_ERROR(transport_.set_authorities(ca_pem));
  own_.trust(ca_pem);
  ca_key_.set_ca(pki::certificates_in(ca_pem).front());
  return {};
}

// Only a node with the CA key can enroll other nodes.
void Certificates::offer_enrollment(const std::optional<pki::KeyPair>& ca) {
  if (!ca) return transport_.set_enrollment_async({});
  transport_.set_enrollment_async(seal_.with_key(
      [this, ca = *ca](const auto& request, const EnrollDone& reply) { enroll(ca, request, reply); }));
}

void Certificates::enroll(const pki::KeyPair& ca, const pki::EnrollAsk& request, const EnrollDone& reply) {
  if (!runtime_.core().takes_part())
    return reply(
        fail(ErrorCode::not_member,
             fmt::format("node '{}' is not a cluster member at the moment", runtime_.config().node_name), 0,
             "Try again after that node has rejoined"));
  const auto plan = plan_enrollment(request, runtime_.core().tree(), runtime_.config(), ca, time(nullptr));
  if (!plan) return reply(fail(plan.error()));
  const auto done = [answer = plan->answer, reply](const Status& committed) {
    reply(committed.transform([&] { return answer; }));
  };
  runtime_.deliver(
      core::TransactionAsked{plan->transaction, fmt::format("node '{}' enrolled", request.node_name), done});
}

}  // namespace holdfast
