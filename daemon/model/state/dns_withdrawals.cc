#include "model/state/dns_withdrawals.h"

#include "base/stable_id.h"
#include "proto/published.h"

namespace holdfast::core {

void add_dns_withdrawals(std::vector<std::string> published, NodeId owner, uint64_t wall_ms, Edit* edit) {
  const std::string addresses = published_value(published, "Addresses");
  if (addresses.empty()) return;
  for (const auto& address : split(addresses, ' ')) {
    for (auto& item : published)
      if (item.starts_with("Addresses=")) item = fmt::format("Addresses={}", address);
    for (const std::string record : {"forward", "reverse"}) {
      if (record == "reverse" && published_value(published, "ReverseRecords") == "0") continue;
      auto entry = published;
      entry.push_back("Record=" + record);
      const std::string id = stable_id(join(entry));
      entry.push_back(fmt::format("Owner={}", owner.value));
      entry.push_back(fmt::format("Since={}", wall_ms));
      edit->set(dns_withdrawals, id, entry);
    }
  }
}

}  // namespace holdfast::core
