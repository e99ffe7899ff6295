// The state of a host, as one read-only shell script reports it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "check/host/check_host.h"

namespace holdfast::setup {

// Its value Witnesses is "pending" from the addition of a node until setup has adapted the witnesses.
inline constexpr const char* setup_key = "checks/setup";
// holdfast-watchdog.service loads the drivers that this file names.
inline constexpr const char* watchdog_driver_file = "/etc/modules-load.d/holdfast-watchdog.conf";

struct IscsiPath {
  std::string target;
  std::string portal;  // ADDRESS:PORT
  auto operator<=>(const IscsiPath&) const = default;
};
// Maps each path to its portal group tag, which is empty if unknown.
using IscsiPaths = std::map<IscsiPath, std::string>;

struct Iscsi {
  std::string error;  // Why the records cannot be listed.
  std::string discovery_error;
  IscsiPaths offered, sessions;
  IscsiPaths discovered;              // Each target with the given portals that have named it.
  std::map<IscsiPath, bool> records;  // True if the host logs in at boot.
};

// An entry of `holdfast disk list`.
struct Disk {
  std::string suffix, device, use, contents;
  uint64_t size_bytes = 0;
  uint32_t paths = 0;
  bool empty = false;
};
inline bool is_cluster_disk(const Disk& disk) {
  return disk.use == "quorum" || disk.use == "resource";
}
using Disks = std::map<std::string, Disk>;  // by identity

struct Cluster {
  std::map<std::string, std::vector<NetworkAddress>> nodes;  // Includes nodes that have not joined yet.
  std::vector<std::string> witnesses;
  std::vector<std::string> problems;  // From the status, with their next steps.
  std::set<std::string> tested_nodes;
  std::set<std::string> pending_nodes = {};  // They were added, but have never joined.
  bool witnesses_pending = false;
};

struct Host : ops::CheckedHost {
  std::string boot_id, kernel;
  bool has_holdfast = true;  // Without Holdfast, the host has no `facts` and no `disks`.
  bool has_iscsiadm = true, has_multipath = true;
  std::string cluster_id, node_name, watchdog;  // From holdfast.toml.
  std::string pending_quorum;                   // The device of an interrupted `cluster create`.
  std::optional<Cluster> cluster;               // Set while the host is a member.
  std::set<std::string> protection;             // The codes of the running holdfastd.
  bool service_enabled = false, service_active = false, has_ca_key = false;
  bool module_installed = false;
  bool watchdog_exists = false, watchdog_busy = false, watchdog_driver_at_boot = false;
  bool has_qemu_timer = false;  // iTCO_wdt under QEMU, which `watchdog_drivers` omits
  // The loaded modules, oldest first. Some drivers do not show in sysfs which device is theirs.
  std::vector<std::string> watchdog_drivers;
  bool multipath_active = false, multipath_strict = false;
  std::map<std::string, std::string> closed_zones;  // Maps interfaces to firewalld zones without the service.
  std::vector<std::string> other_firewalls;         // "ufw", "nft" or "iptables", if it has no rule for us.
  std::vector<std::string> dynamic_addresses;
  std::set<std::string> queueing_maps;  // The WWIDs of the multipath maps that hold writes without a limit.
  Iscsi iscsi;
  Disks disks;

  bool configured() const { return !cluster_id.empty(); }
};
using Hosts = std::vector<Host>;

// Returns ADDRESS:PORT. iscsiadm treats all spellings of an address as equal, so setup uses only one.
std::string portal_text(const std::string& address, uint16_t port);
// The script also asks `portals` for their targets, without storing the answer.
std::string facts_script(const std::vector<std::string>& portals);
Result<Host> parse_facts(const std::string& name, const std::string& output);

}  // namespace holdfast::setup
