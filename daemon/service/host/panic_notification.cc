#include "service/host/panic_notification.h"

#include <utility>

#include "base/io/read_file.h"
#include "journal/journal.h"
#include "netaddr/frame.h"
#include "service/runtime/last_words.h"

namespace holdfast {
namespace {

// A station changes its MAC address, and nobody says so: the words are made anew so often.
constexpr Duration keep = Duration::seconds(10);

// A kernel that stays in its panic handles interrupts there, and so goes on answering for its addresses.
bool restarts_after_panic() {
  return trim(read_file("/proc/sys/kernel/panic").value_or("0")) != "0";
}

uint32_t slot(NodeId peer, int network, gates::Grant::End end) {
  const auto station =
      static_cast<uint32_t>((peer.value - 1) * networks_max) + static_cast<uint32_t>(network);
  return station * 2 + (end == gates::Grant::End::panic ? 0 : 1);
}
static_assert(nodes_max * networks_max * 2 <= gates::Grant::last_gasps_max);

Result<netaddr::Endpoint> endpoint(const std::string& address, uint16_t port) {
  HOLDFAST_TRY(auto parsed, netaddr::Address::parse(address));
  return netaddr::Endpoint{parsed, port};
}

}  // namespace

struct PanicNotification::Kernel {
  std::shared_ptr<gates::Grant> grant;
  std::map<int, std::string> told;  // of each network, what was wrong last

  Status keep(const KeptDatagram& datagram, uint32_t slot, gates::Grant::End end) {
    HOLDFAST_TRY(auto from, endpoint(datagram.from, datagram.from_port));
    HOLDFAST_TRY(auto to, endpoint(datagram.to, datagram.to_port));
    HOLDFAST_TRY(auto hop, netaddr::next_hop(to.address));
    HOLDFAST_TRY(auto frame, netaddr::udp_frame(hop, from, to, datagram.bytes));
    return grant->set_last_gasp(slot, end, hop.interface.index, frame);
  }

  void tell(int network, const Status& kept) {
    const std::string why = kept ? "" : kept.error().text();
    if (std::exchange(told[network], why) != why && !why.empty())
      log(Priority::notice,
          fmt::format("Cannot prepare the panic notification on network {}, so other nodes may detect a "
                      "kernel panic later: {}. No action is needed, because failover still works",
                      network, why));
  }
};

PanicNotification::PanicNotification(std::shared_ptr<gates::Grant> grant, Transport& transport)
    : kernel_(std::make_shared<Kernel>()), transport_(transport), lane_("last-gasp") {
  kernel_->grant = std::move(grant);
  if (!restarts_after_panic())
    log(Priority::warning,
        "This node does not reboot after a kernel panic, and could keep answering for its virtual IPs. "
        "Enable the reboot with: sysctl kernel.panic=10");
}

void PanicNotification::on_heartbeat(NodeId to, const std::string& payload, Instant now) {
  const uint32_t key = transport_.datagram_key(to);
  Sealed& sealed = sealed_[to];
  if (key == 0 || (key == sealed.key && now < sealed.until)) return;
  const std::pair<gates::Grant::End, std::string> words[] = {
      {gates::Grant::End::panic, last_words(payload, restarts_after_panic())},
      {gates::Grant::End::restart, last_words(payload, false)}};  // its programs still run
  if (words[0].second.empty()) return;
  sealed = {key, now + keep};
  for (int network = 0; network < static_cast<int>(networks_max); ++network) {
    for (const auto& [end, text] : words) {
      auto datagram = transport_.seal_last_datagram(to, network, text);
      if (!datagram) continue;
      lane_.post([kernel = kernel_, datagram = std::move(*datagram), number = slot(to, network, end), network,
                  end = end] { kernel->tell(network, kernel->keep(datagram, number, end)); });
    }
  }
}

}  // namespace holdfast
