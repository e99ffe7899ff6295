#include "model/lun/survival.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings.h"
#include "base/witness_name.h"
#include "model/quorum/witnesses.h"

namespace holdfast::core {
namespace {

// A machine or an array.
struct FailureDomain {
  std::string node;  // empty outside the cluster
  bool is_member = false;
  std::vector<std::string> names, devices;
};

std::vector<FailureDomain> failure_domains(const api::Status& status,
                                           const std::vector<api::WitnessStatus>& witnesses) {
  constexpr int32_t up = 0, paused = 2;
  std::vector<FailureDomain> domains;
  for (const auto& node : status.nodes()) {
    domains.push_back(
        {node.name(), node.state() == up || node.state() == paused, {witness_on(node.name())}, {}});
    for (const auto& address : node.addresses())
      domains.back().names.push_back(address.substr(address.find('=') + 1));
  }
  for (const auto& witness : witnesses) {
    auto names = host_names_of(witness.device());
    names.insert(names.end(), witness.storage_system().begin(), witness.storage_system().end());
    const auto known = std::ranges::find_if(domains, [&](const auto& domain) {
      return std::ranges::find_first_of(names, domain.names) != names.end();
    });
    FailureDomain& domain = known != domains.end() ? *known : domains.emplace_back();
    domain.names.insert(domain.names.end(), names.begin(), names.end());
    domain.devices.push_back(witness.device());
  }
  return domains;
}

}  // namespace

std::vector<api::WitnessStatus> witnesses_in(const api::Status& status) {
  const auto& quorum = status.quorum();
  if (!quorum.witnesses().empty()) return {quorum.witnesses().begin(), quorum.witnesses().end()};
  api::WitnessStatus only;
  only.set_device(quorum.device());
  only.set_state("unreachable");
  for (const auto& node : status.nodes())
    node.reaches_lun() ? only.set_state("current") : only.add_unreachable_from(node.name());
  return {only};
}

std::vector<std::string> witness_devices_in(const api::Status& status) {
  std::vector<std::string> devices;
  for (const auto& witness : witnesses_in(status)) devices.push_back(witness.device());
  return devices;
}

std::string recommended_set_command(const api::Status& status) {
  std::vector<std::string> nodes;
  for (const auto& node : status.nodes()) nodes.push_back(node.name());
  return recommended_set_command(nodes, witness_devices_in(status));
}

Survival survival_of(const api::Status& status, const std::vector<api::WitnessStatus>& witnesses) {
  const auto domains = failure_domains(status, witnesses);
  const auto majority = std::ssize(witnesses) / 2 + 1;
  // The cluster continues if one remaining member reaches a majority.
  const auto survives = [&](const FailureDomain& a, const FailureDomain& b) {
    return std::ranges::any_of(domains, [&](const auto& rest) {
      const auto counts = [&](const api::WitnessStatus& w) {
        return w.state() == "current" && !is_in(w.device(), a.devices) && !is_in(w.device(), b.devices) &&
               !is_in(rest.node, w.unreachable_from());
      };
      return rest.is_member && &rest != &a && &rest != &b &&
             std::ranges::count_if(witnesses, counts) >= majority;
    });
  };
  Survival out;
  const auto current = std::ranges::count_if(witnesses, [](const auto& w) { return w.state() == "current"; });
  out.spare_witnesses = static_cast<uint32_t>(std::max(current, majority) - majority);
  std::vector<std::string> needed;
  bool survives_two = out.spare_witnesses >= 2, survives_some = out.spare_witnesses >= 1;
  for (const auto& domain : domains) {
    if (domain.devices.size() > 1)
      out.shared.push_back(fmt::format(
          "witnesses {} share {}, and would fail together", join(domain.devices, " and "),
          std::ranges::all_of(domain.devices, is_file_witness) ? "a machine" : "an array or a machine"));
    for (const auto& second : domains) survives_two = survives_two && survives(domain, second);
    if (survives(domain, domain)) {
      survives_some = survives_some || domain.is_member;
    } else if (domain.node.empty()) {
      needed.push_back(witnesses.size() == 1 ? "the only witness" : join(domain.devices));
    } else {
      needed.push_back("node " + domain.node);
      if (!domain.devices.empty() && status.nodes_size() > 1) out.needed_nodes.push_back(domain.node);
    }
  }
  out.text = !survives({}, {}) ? "no further failure: no member reaches the quorum"
             : survives_two    ? "the loss of any two nodes or witnesses"
             : needed.empty()  ? "the loss of any one node or witness"
             : survives_some   ? "any single failure, except that of " + join(needed, " or ")
                               : "no further failure: it needs " + join(needed, " and ");
  return out;
}

}  // namespace holdfast::core
