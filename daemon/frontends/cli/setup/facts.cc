#include "frontends/cli/setup/facts.h"

#include <nlohmann/json.hpp>

#include "base/system/watchdog_driver.h"
#include "base/text/shell_word.h"
#include "frontends/cli/setup/storage.h"
#include "model/codes/codes.h"
#include "model/health/problem_kinds.h"
#include "model/health/test_results.h"
#include "netaddr/address.h"

#include <utility>

namespace holdfast::setup {
namespace {

using ops::Json;

// `fact NAME` follows a command, and labels its output and exit status. No command prints a secret.
// The host check comes last, because its result includes the time.
constexpr const char* host_script = R"sh(
setting() { sed -n "/^\[$1\]/,/^\[/s/^ *$2 *= *[\"']\([^\"']*\).*/\1/p" "$config"; }
cat /proc/sys/kernel/random/boot_id; fact boot_id
uname -r; fact kernel
for program in holdfast iscsiadm multipath; do command -v $program; fact has_$program; done
if [ -e "$config" ]; then
  setting cluster id; fact cluster_id
  setting node name; fact node_name
  setting watchdog device; fact watchdog
  test -e /etc/holdfast/tls/authority.key; fact ca_key
  systemctl -q is-enabled holdfastd; fact enabled
  systemctl -q is-active holdfastd; fact active
  holdfast --json cluster status; fact status
  holdfast --json db get "$setup_key"; fact progress
  holdfast --json db get "$fencing_key"; fact fencing
fi
grep '^device = "/dev/disk/' "$config.pending"; fact pending
modprobe -n holdfast; fact module
test -c /dev/watchdog; fact watchdog_exists
qemu_timer=$(test -d /sys/module/iTCO_wdt && grep -x "$qemu_vendor" "$vendor_file"); fact qemu_timer
cut -d' ' -f1 /proc/modules | tac | xargs -r modinfo -n | grep -E '/watchdog/|/ipmi_watchdog' |
  sed 's,.*/,,; s,\.ko.*,,' | grep -Ev "^(watchdog${qemu_timer:+|iTCO.*})$"; fact watchdog_drivers
test -s "$driver_file"; fact driver_at_boot
grep -x active /sys/class/watchdog/watchdog0/state ||
  find /proc/[0-9]*/fd -lname /dev/watchdog -o -lname /dev/watchdog0 | grep . ||
  systemctl show -P RuntimeWatchdogUSec | grep -vx 0 ||
  find /etc/systemd/system -path '*.wants/watchdog.service' -o -path '*.requires/sbd.service' | grep .
fact watchdog_busy
if systemctl -q is-active multipathd; then
  fact multipath_active
  multipathd show maps raw format '%Q %w' | sed -n 's/^on //p'; fact queueing
else
  multipath -t | grep 'find_multipaths.*strict'; fact multipath_strict
fi
ip -o address show dynamic | awk '{ sub("/.*", "", $4); print $4 }'; fact dynamic
if firewall-cmd -q --state; then
  for link in $(ip -o address show scope global | awk '!seen[$2]++ { print $2 }'); do
    zone=$(firewall-cmd --get-zone-of-interface="$link") || zone=$(firewall-cmd --get-default-zone)
    firewall-cmd -q --permanent --zone="$zone" --query-service=holdfast &&
      firewall-cmd --zone="$zone" --list-all | grep -qE ' (holdfast|7420/udp)( |$)' || echo "$link $zone"
  done; fact zones
elif rules=$(ufw status; nft -s list ruleset; grep -q . /proc/net/ip_tables_names && iptables -S; true); then
  case $rules in
    *7420*7422* | *7422*7420*) ;;
    'Status: active'*) echo ufw ;;
    *'chain INPUT'* | *'-A INPUT'* | *'-P INPUT DROP'*)
      echo iptables
      case $rules in *'table inet'*'hook input'*) echo nft ;; esac ;;
    *'hook input'*drop* | *'hook input'*reject*) echo nft ;;
  esac; fact firewall
fi
iscsiadm -m node 2>&1; fact iscsi
iscsiadm -m node -o show | grep -E '^(# END|node\.(name|startup|conn\[0\]\.(address|port|startup)) )'
fact records
iscsiadm -m session | cut -d' ' -f3,4; fact sessions
holdfast --json disk list --local; fact disks
holdfast --json host check; fact host
)sh";

// Precedes the output of the discovery at each portal.
constexpr std::string_view portal_mark = "@portal ";

struct Fact {
  std::string text;
  int status = -1;  // The command did not run.
  bool ok() const { return status == 0; }
};
using Facts = std::map<std::string, Fact>;

Facts split_facts(const std::string& output) {
  Facts facts;
  std::string text;
  for (const auto& line : split(output, '\n')) {
    if (const auto words = split(line, ' '); words.size() == 3 && words[0] == "==")
      facts[words[1]] = {trim(std::exchange(text, {})), to_number<int>(words[2]).value_or(-1)};
    else
      text += line + "\n";
  }
  return facts;
}

// Reads the lines "ADDRESS:PORT,TAG TARGET". A target name becomes part of a file name.
IscsiPaths parse_paths(const std::string& text) {
  IscsiPaths paths;
  for (const auto& line : split(text, '\n')) {
    const auto words = split(line, ' ');
    if (words.size() != 2 || !is_alphanumeric(words[1], ".-_:@")) continue;
    if (const auto portal = split(words[0], ','); portal.size() == 2 && to_number<int>(portal[1]))
      paths[{words[1], parse_portal(portal[0]).value_or(portal[0])}] = portal[1];
  }
  return paths;
}

Iscsi parse_iscsi(Facts& facts) {
  constexpr int no_records = 21;
  Iscsi iscsi;
  if (const Fact& listed = facts["iscsi"]; !listed.ok() && listed.status != no_records)
    iscsi.error = with_reason("iscsiadm failed", listed.text);
  if (const Fact& found = facts["discovery"]; found.status > 0)
    iscsi.discovery_error = with_reason("the discovery failed",
                                        ops::cut(found.text.substr(found.text.rfind(portal_mark) + 1), 300));
  iscsi.offered = parse_paths(facts["discovery"].text);
  std::string portal;
  for (const auto& line : split(facts["discovery"].text, '\n')) {
    if (line.starts_with(portal_mark)) portal = line.substr(portal_mark.size());
    for (const auto& [path, tag] : parse_paths(line)) iscsi.discovered[{path.target, portal}] = "";
  }
  iscsi.sessions = parse_paths(facts["sessions"].text);
  std::map<std::string, std::string> record;
  for (const auto& line : split(facts["records"].text, '\n')) {
    if (const auto words = split(line, ' '); !line.starts_with("# END")) {
      if (words.size() == 3) record[words[0]] = words[2];
      continue;
    }
    const uint16_t port = to_number<uint16_t>(record["node.conn[0].port"]).value_or(0);
    iscsi.records[{record["node.name"], portal_text(record["node.conn[0].address"], port)}] |=
        record["node.startup"] == "automatic" || record["node.conn[0].startup"] == "automatic";
    record.clear();
  }
  return iscsi;
}

// This function and the next two throw Json::exception.
Disks parse_disks(const Json& list) {
  Disks disks;
  for (const Json& disk : list.at("disks"))
    for (const Json& view : disk.at("nodes"))
      disks[disk.at("identity")] = {disk.at("suffix"),   view.at("device"),     disk.at("use"),
                                    disk.at("contents"), disk.at("size_bytes"), view.at("paths"),
                                    disk.at("empty")};
  return disks;
}

void parse_problems(const Json& status, Cluster* cluster) {
  using namespace core::warning;
  for (const Json& warning : status.at("warning_details"))
    if (warning.at("code") == node_not_joined)
      cluster->pending_nodes.insert(warning.at("node").get<std::string>());
  for (const Json& problem : status.at("health").at("problems"))
    if (is_in(problem.at("code").get<std::string>(),
              std::array{node_not_ready, witness_failed, witness_lost, core::finding::network_down,
                         core::finding::fencing_test_failed}))
      cluster->problems.push_back(problem.at("text").get<std::string>() + ". " +
                                  problem.at("next").get<std::string>());
}

void parse_status(const Json& status, Facts& facts, Host* host) {
  if (status.at("node_name") != host->name || status.at("phase") != "member") return;
  Cluster& cluster = host->cluster.emplace();
  const Json progress = facts["progress"].ok() ? Json::parse(facts["progress"].text) : Json::object();
  cluster.witnesses_pending = progress.value("Witnesses", "") == "pending";
  const Json fencing = facts["fencing"].ok() ? Json::parse(facts["fencing"].text) : Json::object();
  const bool has_passed = fencing.value(core::test_result::name, "") == core::test_result::passed;
  const auto tested = split(fencing.value(core::test_result::nodes, ""), ',');
  for (const Json& node : status.at("nodes")) {
    const std::string name = node.at("name");
    for (const Json& text : node.at("addresses"))
      if (const auto address = parse_network_address(text.get<std::string>()))
        cluster.nodes[name].push_back(*address);
    if (name == host->name) node.at("protection_codes").get_to(host->protection);
    if (has_passed && is_in(node.at("id").dump(), tested)) cluster.tested_nodes.insert(name);
  }
  for (const Json& witness : status.at("quorum").at("witnesses"))
    cluster.witnesses.push_back(witness.at("device"));
  if (cluster.witnesses.empty()) cluster.witnesses.push_back(status.at("quorum").at("device"));
  parse_problems(status, &cluster);
}

void parse_system(Facts& facts, Host* host) {
  host->boot_id = facts["boot_id"].text;
  host->kernel = facts["kernel"].text;
  host->has_holdfast = facts["has_holdfast"].status <= 0;
  host->has_iscsiadm = facts["has_iscsiadm"].ok();
  host->has_multipath = facts["has_multipath"].ok();
  for (const auto& wwid : split(facts["queueing"].text, '\n')) host->queueing_maps.insert(wwid);
  host->cluster_id = facts["cluster_id"].text;
  host->node_name = facts["node_name"].text;
  host->watchdog = facts["watchdog"].text;
  host->pending_quorum = facts["pending"].text;
  host->has_ca_key = facts["ca_key"].ok();
  host->service_enabled = facts["enabled"].ok();
  host->service_active = facts["active"].ok();
  host->module_installed = facts["module"].ok();
  host->watchdog_exists = facts["watchdog_exists"].ok();
  host->has_qemu_timer = facts["qemu_timer"].ok();
  host->watchdog_busy = facts["watchdog_busy"].ok();
  if (facts["watchdog_drivers"].ok()) host->watchdog_drivers = split(facts["watchdog_drivers"].text, '\n');
  host->watchdog_driver_at_boot = facts["driver_at_boot"].ok();
  host->multipath_active = facts["multipath_active"].ok();
  host->multipath_strict = facts["multipath_strict"].ok();
  if (!facts["firewall"].text.empty()) host->other_firewalls = split(facts["firewall"].text, '\n');
  host->dynamic_addresses = split(facts["dynamic"].text, '\n');
  for (const auto& line : split(facts["zones"].text, '\n'))
    if (const auto words = split(line, ' '); words.size() == 2) host->closed_zones[words[0]] = words[1];
  host->iscsi = parse_iscsi(facts);
}

}  // namespace

std::string portal_text(const std::string& address, uint16_t port) {
  const auto parsed = netaddr::Address::parse(address);
  return host_port(parsed ? parsed->to_string() : address, port);
}

std::string facts_script(const std::vector<std::string>& portals) {
  std::string script = R"sh(exec 2>/dev/null; fact() { printf '\n== %s %s\n' "$1" $?; }; fact start; )sh";
  script += fmt::format("config={} setup_key={} fencing_key={} driver_file={}\n", default_config_path,
                        setup_key, core::test_result::fencing_key, watchdog_driver_file);
  script += fmt::format("vendor_file={} qemu_vendor={}\n", chipset_vendor_file, qemu_vendor);
  // Unlike "discovery", the mode "discoverydb" keeps an existing discovery record.
  for (const auto& portal : portals)
    script += fmt::format(
        "echo {1}{0} && timeout -v 60 iscsiadm -m discoverydb -t sendtargets -p {0} --discover -o "
        "nonpersistent 2>&1 && ",
        shell_word(portal), portal_mark);
  return script + "true; fact discovery" + host_script;
}

Result<Host> parse_facts(const std::string& name, const std::string& output) {
  Facts facts = split_facts(output);
  Host host;
  host.name = name;
  parse_system(facts, &host);
  if (!host.has_holdfast) return host;
  const auto unreadable = [&](const char* command) {
    return fail(
        ErrorCode::version, fmt::format("Cannot inspect {}: '{}' gave no result", name, command), 0,
        fmt::format("Install this release of Holdfast on that host, and try: ssh {} {}", name, command));
  };
  const auto checked = ops::read_host_facts(facts["host"].text);
  if (!checked) return unreadable("holdfast host check");
  host.facts = *checked;
  const char* command = "holdfast disk list --local";
  try {
    host.disks = parse_disks(Json::parse(facts["disks"].text));
    command = "holdfast cluster status";
    if (!facts["status"].text.empty()) parse_status(Json::parse(facts["status"].text), facts, &host);
  } catch (const Json::exception&) {
    return unreadable(command);
  }
  return host;
}

}  // namespace holdfast::setup
