// Implements `holdfast host check`, which `cluster check --ssh` also runs on each machine.
#include <netdb.h>

#include <future>
#include <nlohmann/json.hpp>
#include <ostream>

#include "check/host/check_host.h"
#include "check/host/host_meeting.h"
#include "ops/session/redact.h"

namespace holdfast::ops {
namespace {

bool resolves(const std::string& name) {
  addrinfo* found = nullptr;
  const bool known = getaddrinfo(name.c_str(), nullptr, nullptr, &found) == 0;
  if (found != nullptr) freeaddrinfo(found);
  return known;
}

Result<std::vector<HostPeer>> parse_peers(const std::vector<std::string>& given) {
  std::vector<HostPeer> out;
  for (const auto& text : given) {
    HOLDFAST_TRY(const auto peer, parse_network_address(text));
    out.emplace_back().name = peer.network;
    out.back().address = peer.address;
  }
  return out;
}

// Runs after the port test, so a silent DNS server delays the check only once.
void look_up(std::vector<HostPeer>* peers) {
  std::vector<std::future<bool>> known;
  for (const HostPeer& peer : *peers)
    known.push_back(std::async(std::launch::async, [name = peer.name] { return resolves(name); }));
  for (size_t i = 0; i < peers->size(); ++i) (*peers)[i].resolves = known[i].get();
}

void print_facts(std::ostream& out, const HostFacts& facts) {
  out << fmt::format("{}: Holdfast {}, Linux {}{} the kernel module\n\n", in_one_line(facts.name),
                     facts.release, in_one_line(facts.kernel), (facts.module ? " with" : " without"));
  Table networks({"INTERFACE", "ADDRESS", "MTU"});
  for (const auto& n : facts.networks)
    networks.row({n.interface, n.address + "/" + std::to_string(n.prefix), std::to_string(n.mtu)});
  networks.print(out);
  out << "\n";
  Table disks({"DISK", "MIB", "PATHS", "RESERVATIONS", "IDENTITY"});
  for (const auto& d : facts.disks)
    disks.row({d.device, std::to_string(d.size_bytes >> 20),
               std::to_string(d.working_paths) + " of " + std::to_string(d.paths),
               !d.in_use.empty() ? "in use"
               : d.reservations  ? "yes"
                                 : "no",
               d.identity});
  if (disks.empty()) out << "The machine has no SCSI disk.\n";
  if (!disks.empty()) disks.print(out);
  out << "\n";
}

}  // namespace

int host_check(Context& c, const HostCheckOptions& o) {
  if (!c.environment.is_root())
    return report(c, {ErrorCode::permission, 0, "Cannot check the host: only root can inspect disks",
                      "Run the command as root"});
  auto peers = parse_peers(o.peers);
  if (!peers) return report(c, peers.error(), exit_usage);
  CheckedHost host;
  host.facts = look_at_host(c);
  host.name = host.facts.name;
  if (host.facts.cluster.empty()) {  // Otherwise holdfastd uses the port.
    if (const Status met = meet(&*peers, o.port, Duration::seconds(peers->empty() ? 0 : o.seconds)); !met)
      host.facts.port_error = met.error().text();
    else
      host.facts.peers = *peers;
    look_up(&host.facts.peers);
  }
  host.facts.time_ms = c.environment.unix_time() * 1000;
  const CheckReport found = validate_hosts({host});
  if (c.json) {
    Json all = to_json(host.facts);
    all.update(to_json(found));
    print_json(c.out, all);
  } else {
    print_facts(c.out, host.facts);
    print(c.out, found);
  }
  return found.findings.empty() ? exit_ok : exit_failed;
}

}  // namespace holdfast::ops
