#include "service/host/peer_file.h"

#include <algorithm>

#include "config/node_config.h"
#include "journal/journal.h"

namespace holdfast {

void PeerFile::keep(const std::vector<PeerConfig>& peers) {
  std::vector<NodeConfig::Peer> known;
  for (const auto& peer : peers)
    if (std::find(peer.addresses.begin(), peer.addresses.end(), "") == peer.addresses.end())
      known.push_back({peer.name, peer.id, peer.addresses, peer.port});
  std::string text = "# Written by the service: the other nodes, for while it is away.\n" + to_toml(known);
  if (text == text_) return;
  text_ = text;
  lane_.post([path = path_, text = std::move(text)] {
    if (auto written = write_config_file(text, path); !written)
      log(Priority::warning,
          "where the other nodes are is not kept: " + written.error().text() + ", ignoring");
  });
}

}  // namespace holdfast
