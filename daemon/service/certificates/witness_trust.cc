#include "service/certificates/witness_trust.h"

#include "base/time/clock.h"
#include "base/witness_name.h"
#include "journal/journal.h"
#include "model/lun/lineage.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "witness/client/connection.h"

#include <utility>

namespace holdfast {
namespace {

constexpr Duration trust_timeout = Duration::seconds(5);
// A witness that was set up again has forgotten the revoked certificates.
constexpr Duration trust_repeat_interval = Duration::seconds(60);

// Omits the witnesses of evicted nodes, which would block a CA replacement.
std::set<std::string> file_witnesses_of(const core::Tree& tree) {
  using namespace core::cluster;
  std::set<std::string> devices{tree.get("cluster", QuorumDevice), tree.get("cluster", QuorumReplaceBy)};
  for (const auto& list : {Witnesses, WantedWitnesses})
    for (const auto& device : tree.get("cluster", list)) devices.insert(device);
  std::erase_if(devices, [&](const auto& device) {
    const std::string host(node_of_witness(device));
    return !is_file_witness(device) || (!host.empty() && core::node_named(tree, host).is_none());
  });
  return devices;
}

Status send_trust(const NodeConfig& config, const witness::Peers& peers, const std::string& device,
                  witness::Trust trust, const std::string& next_ca) {
  const Instant deadline = uptime_now() + trust_timeout;
  HOLDFAST_TRY(auto connection, witness::Connection::open(config, peers, device, deadline));
  HOLDFAST_TRY(const auto credentials, pki::load_credentials(config.tls_dir));
  const std::string& present = credentials.authority_pem;
  const bool is_new = pki::certificates_in(next_ca) == std::vector{next_ca} && !present.starts_with(next_ca);
  trust.set_authority_pem(is_new ? next_ca + present : present);
  witness::Request request = witness::request_of(witness::Request::SET_TRUST);
  *request.mutable_cluster()->mutable_trust() = std::move(trust);
  RETURN_IF_ERROR(connection.call(request, deadline));
  return {};
}

}  // namespace

WitnessTrust::WitnessTrust(asio::io_context& io, NodeConfig config,
                           std::shared_ptr<const witness::Peers> peers,
                           std::function<void(const std::string&)> notice)
    : config_(std::move(config)), peers_(std::move(peers)), notice_(std::move(notice)), results_(io) {}

bool WitnessTrust::poll(const core::Tree& tree, Sequence committed, const std::string& certificate_pem) {
  const auto devices = file_witnesses_of(tree);
  if (devices.empty() && deliveries_.empty()) return true;
  std::erase_if(deliveries_, [&](const auto& item) { return !devices.contains(item.first); });
  const std::string next_ca = tree.get("cluster", core::cluster::NextAuthority);
  const std::string state = next_ca + certificate_pem + join(tree.children("revoked")) +
                            join(tree.get("cluster", core::cluster::WantedWitnesses));
  bool is_current = true;
  std::string problem;
  for (const auto& device : devices) {
    const Delivery& delivery = deliveries_[device];
    if (!delivery.is_running && (delivery.state != state || uptime_now() >= delivery.repeat_at))
      deliver(device, tree, committed, state);
    if (delivery.state == state) continue;
    is_current = false;
    if (!next_ca.empty() && !delivery.problem.empty())
      problem = fmt::format(
          "the CA replacement waits for witness {}: {}. Repair the witness, or replace it with: holdfast "
          "quorum set DEVICE...",
          device, delivery.problem);
  }
  notice_(problem);
  return is_current;
}

void WitnessTrust::deliver(const std::string& device, const core::Tree& tree, Sequence committed,
                           const std::string& state) {
  witness::Trust trust;
  trust.set_quorum_created_ms(core::quorum_created_ms(tree));
  trust.set_sequence(committed.value);
  for (const auto& fingerprint : tree.children("revoked")) trust.add_revoked(fingerprint);
  const auto finish = [this, device, state](const Status& sent) {
    Delivery& delivery = deliveries_[device];
    delivery.is_running = false;
    if (sent)
      delivery = {state, uptime_now() + trust_repeat_interval};
    else if (std::exchange(delivery.problem, sent.error().message).empty())
      log(Priority::info,
          fmt::format("Cannot send the CA and the revoked certificates to witness {}, retrying: {}", device,
                      sent.error().text()));
  };
  deliveries_[device].is_running = true;
  if (!threads_) threads_ = std::make_unique<ThreadPool>("witness-trust", ThreadPool::Options{.grows = true});
  threads_->post(device, [config = config_, peers = peers_, results = results_, device, trust, finish,
                          next_ca = tree.get("cluster", core::cluster::NextAuthority)] {
    results.post([finish, sent = send_trust(config, *peers, device, trust, next_ca)] { finish(sent); });
  });
}

}  // namespace holdfast
