#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "frontends/cli/setup/networks.h"
#include "frontends/cli/setup/storage.h"

namespace holdfast::setup {
namespace {

Status check_identities(const Hosts& hosts, const Options& options) {
  const auto first = std::ranges::find_if(hosts, &Host::configured);
  for (const Host& host : hosts) {
    if (const Host& same = *std::ranges::find(hosts, host.boot_id, &Host::boot_id); &same != &host)
      return refusal(
          fmt::format("Cannot set up {} and {}: both names lead to the same machine", same.name, host.name),
          "Name each host once, and check ~/.ssh/config");
    if (!host.configured()) continue;
    if (host.node_name != host.name || host.cluster_id != first->cluster_id ||
        (!options.name.empty() && options.name != host.facts.cluster))
      return refusal(
          fmt::format("Cannot set up {}: the host is already node '{}' of cluster '{}' ({})", host.name,
                      host.node_name, host.facts.cluster, host.cluster_id),
          "Use these names, and name the nodes of only one cluster. Show them there with: holdfast status");
    if (host.service_enabled && !host.service_active)
      return refusal(fmt::format("Cannot set up {}: its holdfastd is stopped", host.name),
                     "Run there: systemctl start holdfastd");
  }
  const Cluster* cluster = running_cluster(hosts);
  if (cluster == nullptr) return {};
  for (const Host& host : hosts)
    if (!host.configured() && cluster->nodes.contains(host.name) &&
        !cluster->pending_nodes.contains(host.name))
      return refusal(
          fmt::format("Cannot set up {}: the cluster has such a node, but the host has no configuration",
                      host.name),
          "If the host was reinstalled, first run on another node: holdfast node replace " + host.name);
  for (const auto& [node, addresses] : cluster->nodes)
    if (!is_in(node, options.hosts))
      return refusal(
          fmt::format("Cannot set up a part of the cluster: node {} is missing from the command", node),
          fmt::format("Name all nodes: holdfast setup {} {}", join(options.hosts, " "), node));
  return {};
}

// Applies the rules of `cluster check --ssh`, except those about the work that setup is about to do.
Status compare_hosts(const Hosts& hosts, Plan* plan) {
  std::vector<ops::CheckedHost> checked(hosts.begin(), hosts.end());
  for (auto& host : checked) host.facts.cluster.clear();
  ops::CheckReport storage;
  ops::validate_host_disks(checked, &storage);
  for (const auto& finding : ops::validate_hosts(checked).findings) {
    if (finding.item == "protection" ||
        std::ranges::count(storage.findings, finding.text, &ops::Finding::text) != 0)
      continue;
    if (finding.item != "networks" && finding.item != "clock")
      return refusal(fmt::format("Cannot set up {}: {}", finding.node, finding.text), finding.remedy);
    plan->notes.push_back(fmt::format("{}: {}. {}", finding.node, finding.text, finding.remedy));
  }
  return {};
}

void plan_module(const Host& host, bool has_disks, Plan* plan) {
  if (!host.facts.module && host.module_installed)
    plan->steps.push_back(
        {host.name, "load the kernel module", "modprobe holdfast", Step::plain, /*is_optional=*/true});
  else if (!host.facts.module && has_disks)
    plan->notes.push_back(
        fmt::format("{} has no kernel module, so only reservations stop its writes. Run there: {} && "
                    "{}/package-hook build-module",
                    host.name, install_command("module-tools kernel-headers"), HOLDFAST_HELPER_DIR));
}

void plan_watchdog(const Host& host, Plan* plan) {
  if (host.watchdog_busy && host.watchdog.empty()) return;
  const auto add_step = [&](const char* purpose, const std::string& command) {
    plan->steps.push_back({host.name, purpose, command, Step::plain, /*is_optional=*/true});
  };
  std::string names;
  for (const auto& driver : host.watchdog_drivers) append_item(names, " ", shell_word(driver));
  if (host.has_qemu_timer) {
    std::string command =
        "echo blacklist iTCO_wdt >/etc/modprobe.d/holdfast-watchdog.conf && modprobe -r iTCO_wdt";
    // Only a new device takes over the name /dev/watchdog.
    if (!names.empty())
      command += fmt::format(" &&\n{{ test -c /dev/watchdog || {{ modprobe -r {0} && modprobe -a {0}; }}; }}",
                             names);
    add_step("turn off QEMU's chipset timer, which may never reset the host", command);
  }
  if (host.has_qemu_timer ? names.empty() : !host.watchdog_exists && host.watchdog.empty())
    add_step("load the software watchdog",
             fmt::format("modprobe softdog && echo softdog >{}", watchdog_driver_file));
  else if (!names.empty() && !host.watchdog_driver_at_boot)  // The driver may have been loaded by hand.
    add_step("load the watchdog driver at boot",
             fmt::format(R"(printf '%s\n' {} >{})", names, watchdog_driver_file));
}

}  // namespace

const Cluster* running_cluster(const Hosts& hosts) {
  for (const Host& host : hosts)
    if (host.cluster && !host.cluster->nodes.empty()) return &*host.cluster;
  return nullptr;
}

Step membership_step(const Host& host) {
  return {host.name, "wait for the membership",
          "timeout 180 sh -c 'until holdfast --json status | grep -q \"phase.: .member\"; do sleep 1; done' "
          "||\n{ holdfast status; exit 1; }"};
}

Result<Plan> plan_hosts(const Hosts& hosts, const Options& options) {
  Plan plan;
  RETURN_IF_ERROR(check_identities(hosts, options));
  RETURN_IF_ERROR(compare_hosts(hosts, &plan));
  HOLDFAST_TRY(const auto addresses, choose_addresses(hosts, options));
  if (addresses.begin()->second.size() == 1)
    plan.notes.emplace_back(
        "The cluster has only one network. Add a second network with: holdfast network add");
  for (const auto& text : options.networks)
    if (!has_network(hosts.front(), addresses, text))
      plan.notes.push_back(fmt::format(
          "--network {} applies only to a new cluster. Show the networks with: holdfast network list", text));
  for (const Host& host : hosts) {
    for (const auto& [network, address] : addresses.at(host.name))
      if (is_in(address, host.dynamic_addresses))
        plan.notes.push_back(fmt::format(
            "{} has the dynamic address {}. Make sure that this address never changes", host.name, address));
    if (host.service_active && !host.service_enabled)
      plan.notes.push_back(
          fmt::format("{} does not join after a boot. Run there: systemctl enable holdfastd", host.name));
    plan_firewall(host, addresses, &plan);
    plan_module(host, uses_disks(hosts, options), &plan);
    if (!options.no_watchdog) plan_watchdog(host, &plan);
  }
  RETURN_IF_ERROR(plan_logins(hosts, options, &plan));
  // An interrupted run can leave a node that has not started. The second plan needs its view of the cluster.
  for (const Host& host : hosts)
    if (host.configured() && !host.service_active)
      plan.steps.push_back({host.name, "start holdfastd", "systemctl enable --now holdfastd"});
  for (const Host& host : hosts)
    if (host.configured() && !host.cluster) plan.steps.push_back(membership_step(host));
  return plan;
}

}  // namespace holdfast::setup
