#include "frontends/cli/setup/storage.h"

#include "base/system/distribution.h"
#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "base/text/wwn.h"
#include "frontends/cli/setup/networks.h"
#include "iscsi/block/client_volumes.h"
#include "iscsi/block/multipath.h"

#include <utility>

namespace holdfast::setup {
namespace {

constexpr uint16_t iscsi_port = 3260;
constexpr const char* at_boot = "-o update -n node.startup -v automatic";
constexpr const char* attach_hint =
    "Map the LUN to every host on the array, and add --portal ADDRESS. On a host that is already logged in, "
    "run: iscsiadm -m session --rescan";

std::string address_of(const std::string& portal) {
  std::string address = portal.substr(0, portal.rfind(':'));
  std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
  return address;
}

std::string port_of(const std::string& portal) {
  return portal.substr(portal.rfind(':') + 1);
}

// An array also advertises portals that the host cannot reach. A record for such a portal delays every boot.
Result<IscsiPaths> paths_to(const Host& host, const std::string& target, const Options& options, Plan* plan) {
  IscsiPaths paths;
  std::vector<std::string> skipped;
  for (const auto& [path, tag] : host.iscsi.offered) {
    if (path.target != target) continue;
    if (is_in(path.portal, options.portals) || network_towards(host, address_of(path.portal)) != nullptr)
      paths[path] = tag;
    else if (!host.iscsi.sessions.contains(path))
      skipped.push_back(
          fmt::format("{0} skips portal {1}, which is outside its subnets. To use it, add: --portal {1}",
                      host.name, path.portal));
  }
  if (!paths.empty()) plan->notes.insert(plan->notes.end(), skipped.begin(), skipped.end());
  // Behind NAT, the array advertises only addresses that the host cannot reach.
  if (paths.empty())
    for (const auto& found : host.iscsi.discovered)
      if (found.first.target == target) paths.insert(found);
  if (!host.iscsi.discovery_error.empty())
    for (const auto& portal : options.portals) paths.insert({{target, portal}, ""});
  if (!paths.empty()) return paths;
  return refusal(
      fmt::format("Cannot log in to {}: the array does not offer this target to {}", target, host.name),
      fmt::format("Check the name, and add {} to the access list of the array", host.facts.initiator));
}

std::string record_command(const IscsiPath& path) {
  return fmt::format("iscsiadm -m node -T {} -p {}", shell_word(path.target), shell_word(path.portal));
}

void report_manual_records(const Host& host, Plan* plan) {
  std::set<std::string> in_use;
  for (const auto& [path, tag] : host.iscsi.sessions) in_use.insert(path.target);
  for (const auto& [path, automatic] : host.iscsi.records)
    if (!automatic && in_use.contains(path.target))
      plan->notes.push_back(
          fmt::format("{} has an iSCSI record that does not log in at boot. If the cluster uses this path, "
                      "run there: {} {}",
                      host.name, record_command(path), at_boot));
}

void plan_login(const Host& host, const IscsiPath& path, const std::string& tag, const Options& options,
                Plan* plan) {
  const bool chap = !options.chap_file.empty();
  if (host.iscsi.sessions.contains(path)) return;
  const bool is_new = !host.iscsi.records.contains(path);
  // iscsiadm resolves names when it selects records, so the commands for a new record could change an old
  // record.
  for (const auto& [old, automatic] : host.iscsi.records)
    if (is_new && old.target == path.target && !check_ip_address(address_of(old.portal)))
      return plan->notes.push_back(fmt::format(
          "{} skips portal {}, because a record of the target uses a host name. Run there: {} --login",
          host.name, path.portal, record_command(old)));
  if (chap && !is_new)
    plan->notes.push_back(
        fmt::format("--chap-file does not change the record that {} already has. If its login fails, run "
                    "there: {} -o delete",
                    host.name, record_command(path)));
  const std::string group = is_new && !tag.empty() ? "," + tag : "";
  const std::string iscsiadm = record_command({path.target, path.portal + group});
  Step step{host.name, "log in to " + path.portal, fmt::format("record() {{ {} \"$@\"; }}\n", iscsiadm)};
  step.is_optional = !is_in(path.portal, options.portals);  // An array can advertise a dead port.
  step.advice = chap ? "Check the portal, the CHAP file and the access list of the array."
                     : "Check the portal and the access list of the array. If the array needs CHAP, add "
                       "--chap-file FILE.";
  if (is_new) step.command += "record -o new && ";
  if (is_new && chap) {  // iscsiadm accepts a secret only as an argument, which every user could see.
    const std::string file = fmt::format("{}/{},{}{}", path.target, address_of(path.portal),
                                         port_of(path.portal), group.empty() ? "" : group + "/default");
    step.command +=
        fmt::format("cat >>\"$(find /etc/iscsi /var/lib/iscsi -type f -path {} 2>/dev/null)\" &&\n",
                    shell_word("*/nodes/" + file));
    step.kind = Step::reads_chap;
  }
  // A repeat would not correct a record with a wrong secret, so a failure removes the new record.
  step.command +=
      is_new ? fmt::format("record {} && record --login || {{ record -o delete; exit 1; }}\n", at_boot)
             : "record --login && ";
  step.command += "record --rescan && udevadm settle";
  plan->steps.push_back(std::move(step));
}

// udev would otherwise assemble a running mirror, or activate the volumes of an exported disk.
void announce_disks(const Hosts& hosts, const Host& host, Plan* plan) {
  std::set<std::string> words;
  for (const Host& member : hosts)
    for (const auto& [identity, disk] : member.disks)
      if (disk.use == "resource") words.insert(shell_word(identity));
  if (!host.configured() && !words.empty())
    plan->steps.push_back(
        {host.name, "keep udev from activating the cluster's disks",
         fmt::format("printf '%s\\n' {} >{}", join(words, " "), disk::announced_disks_file)});
}

// With multipath's default, a pause of the array fails the writes, and stops the service.
void plan_queueing(const Host& host, const std::set<std::string>& identities, Plan* plan) {
  std::string wwids;
  for (const auto& identity : identities) {
    const Disk& disk = host.disks.at(identity);
    const std::string wwid = disk::multipath_argument(identity, disk.device);
    const bool is_single = disk.device.starts_with("/dev/sd");
    const bool has_map =
        is_single ? disk.paths > 1 && !is_cluster_disk(disk) : !disk.device.starts_with("/dev/nvme");
    // The administrator of a running node has already chosen the setting.
    if (!has_map || disk.use == "host" || (host.configured() && is_cluster_disk(disk))) continue;
    if (wwid == disk.device)
      plan->notes.push_back(
          fmt::format("{} may fail the writes to disk {} when the array pauses. See " HOLDFAST_DOC_DIR
                      "/guides/storage.md",
                      host.name, identity));
    else if (!host.queueing_maps.contains(wwid))
      append_item(wwids, " ", shell_word(wwid));
  }
  if (wwids.empty()) return;
  plan->steps.push_back({host.name, "hold the writes while the array pauses",
                         fmt::format(
                             R"(mkdir -p /etc/multipath/conf.d && for wwid in {0}; do
  printf 'multipaths {{\n  multipath {{\n    wwid %s\n    no_path_retry queue\n  }}\n}}\n' $wwid >/etc/multipath/conf.d/holdfast-$wwid.conf || exit
done && multipathd reconfigure && for wwid in {0}; do
  timeout -v 120 sh -c "until multipathd show maps raw format '%Q %w' | grep -qx 'on $wwid'; do sleep 1; done" || exit
done)",
                             wwids),
                         Step::plain, /*is_optional=*/true});
}

Status plan_maps(const Host& host, const std::set<std::string>& identities, Plan* plan) {
  bool active = host.multipath_active;
  for (const auto& identity : identities) {
    if (!host.disks.contains(identity))
      return refusal(
          fmt::format("Cannot add {}: the host does not see the cluster's disk {}", host.name, identity),
          attach_hint);
    const Disk& disk = host.disks.at(identity);
    if (disk.use == "host" && !host.configured())
      return refusal(
          fmt::format("Cannot add {}: the host has a mount, volume or array on the cluster's disk {}",
                      host.name, identity),
          "Show it there with lsblk, deactivate it, and repeat setup");
    // A map shortens the timeout of the whole iSCSI session, which only harms a single path.
    if (!disk.device.starts_with("/dev/sd") || disk.paths < 2) continue;
    const std::string add =
        fmt::format("multipath -a {0} && multipath {0}", disk::multipath_argument(identity, disk.device));
    if (is_cluster_disk(disk) || disk.use == "host") {
      plan->notes.push_back(fmt::format(
          "{} has no multipath map for disk {}, which may be in use. Stop holdfastd there, and run: {}",
          host.name, identity, add));
      continue;
    }
    // In any other mode than "strict", multipathd would also take disks that were not chosen.
    if (!active && !host.multipath_strict)
      return refusal(fmt::format("Cannot use the {} paths of {} to disk {}: multipathd does not run",
                                 disk.paths, host.name, identity),
                     fmt::format("Run '{}' there, and set 'find_multipaths strict' in /etc/multipath.conf",
                                 install_command("multipath")));
    if (!std::exchange(active, true))
      plan->steps.push_back({host.name, "start multipathd", "systemctl enable --now multipathd"});
    plan->steps.push_back({host.name, "add a disk to multipath", add + " && udevadm settle"});
  }
  return {};
}

}  // namespace

Result<std::string> parse_portal(const std::string& text) {
  if (check_ip_address(text)) return portal_text(text, iscsi_port);
  const auto port = to_number<uint16_t>(port_of(text));
  if (port && check_ip_address(address_of(text))) return portal_text(address_of(text), *port);
  return refusal("Cannot use the portal: expected an IP address with an optional port",
                 "Write for example: --portal 198.51.100.10:3260");
}

Result<std::string> chap_settings(const std::string& text, const std::string& file) {
  constexpr const char* hint =
      "Write the lines username=USER and password=SECRET. For mutual CHAP, add username_in and password_in";
  constexpr size_t value_bytes_max = 255;  // open-iscsi cuts a longer value.
  const std::set<std::string> known{"username", "password", "username_in", "password_in"};
  std::set<std::string> missing = known;
  std::string settings = "node.session.auth.authmethod = CHAP\n";
  for (const auto& [number, line] : nonblank_lines(text)) {
    if (line.starts_with('#')) continue;
    const size_t equals = line.find('=');
    const std::string name = trim(line.substr(0, equals));
    const std::string value = equals == std::string::npos ? "" : trim(line.substr(equals + 1));
    const std::string problem = equals == std::string::npos ? "expected NAME=VALUE"
                                : !known.contains(name)     ? "the setting is unknown"
                                : missing.erase(name) == 0  ? name + " is repeated"
                                : value.empty()             ? name + " is empty"
                                : value.size() > value_bytes_max
                                    ? fmt::format("{} is longer than {} bytes", name, value_bytes_max)
                                    : "";
    if (!problem.empty()) return fail(error_at(file, number, problem, hint));
    settings += fmt::format("node.session.auth.{} = {}\n", name, value);
  }
  if (missing.empty() || missing == std::set<std::string>{"username_in", "password_in"}) return settings;
  const bool is_mutual = !missing.contains("username_in") || !missing.contains("password_in");
  if (!is_mutual) std::erase_if(missing, [](const std::string& name) { return name.ends_with("_in"); });
  return refusal(fmt::format("Cannot read the CHAP settings: {} lacks {}", file, join(missing)), hint);
}

std::set<std::string> offered_targets(const Hosts& hosts) {
  std::set<std::string> targets;
  for (const Host& host : hosts)
    for (const auto& [path, tag] : host.iscsi.offered) targets.insert(path.target);
  return targets;
}

Status plan_logins(const Hosts& hosts, const Options& options, Plan* plan) {
  for (const Host& host : hosts) {
    report_manual_records(host, plan);
    announce_disks(hosts, host, plan);
  }
  if (options.portals.empty()) {
    if (!options.targets.empty() || !options.chap_file.empty())
      plan->notes.emplace_back("--target and --chap-file have no effect without --portal ADDRESS");
    return {};
  }
  const bool named = !options.targets.empty();
  const auto targets =
      named ? std::set(options.targets.begin(), options.targets.end()) : offered_targets(hosts);
  if (!named && targets.size() > 1)
    return refusal(fmt::format("Cannot choose a target: the array offers {}", join(targets)),
                   "Add --target NAME for each target of the cluster");
  for (const Host& host : hosts) {
    const Iscsi& iscsi = host.iscsi;
    if (!iscsi.error.empty())
      return refusal(
          fmt::format("Cannot list the iSCSI records of {}: {}", host.name, iscsi.error),
          "Repeat the command with --install, or run there: " + install_command("iscsi-initiator"));
    if (!named && (targets.empty() || !iscsi.discovery_error.empty()))
      return refusal(
          with_reason(fmt::format("Cannot find a target for {} at {}", host.name, join(options.portals)),
                      iscsi.discovery_error),
          fmt::format("Check the address, and add {} to the access list of the array. If the discovery needs "
                      "a login, add --target NAME",
                      host.facts.initiator));
    for (const auto& target : targets) {
      HOLDFAST_TRY(const auto paths, paths_to(host, target, options, plan));
      for (const auto& [path, tag] : paths) plan_login(host, path, tag, options, plan);
    }
  }
  return {};
}

Disks shared_disks(const Hosts& hosts) {
  Disks shared = hosts.front().disks;
  for (const Host& host : hosts) {
    std::erase_if(shared, [&](const auto& entry) {
      return !host.disks.contains(entry.first) || host.disks.at(entry.first).use == "host";
    });
    for (auto& [identity, disk] : shared) {
      const Disk& view = host.disks.at(identity);
      const std::string suffix = view.suffix.size() > disk.suffix.size() ? view.suffix : disk.suffix;
      if (disk.empty || is_cluster_disk(view)) disk = view;
      disk.suffix = suffix;
    }
  }
  return shared;
}

std::string contents_text(const Disk& disk) {
  if (disk.empty) return "empty";
  if (is_cluster_disk(disk)) return "in use by the cluster";
  return disk.contents.empty() ? "unreadable" : disk.contents;
}

Result<std::string> find_disk(const Hosts& hosts, const std::string& text) {
  std::set<std::string> all;
  for (const Host& host : hosts)
    for (const auto& [identity, disk] : host.disks) all.insert(identity);
  auto identity = disk::match_disk(text, all);
  if (!identity)
    return refusal(identity.error().message,
                   "Name the disk by its WWN or suffix from: holdfast disk list --local");
  for (const Host& host : hosts) {
    if (!host.disks.contains(*identity))
      return refusal(fmt::format("Cannot use disk {}: {} does not see the disk", *identity, host.name),
                     attach_hint);
    if (host.disks.at(*identity).use == "host")
      return refusal(fmt::format("Cannot use disk {}: {} has a mount, volume or array on the disk", *identity,
                                 host.name),
                     "Show its use on that host with: lsblk");
  }
  return identity;
}

Status plan_multipath(const Hosts& hosts, std::set<std::string> chosen, Plan* plan) {
  Hosts members = hosts;
  std::erase_if(members, [](const Host& host) { return !host.cluster; });
  if (!members.empty())
    for (const auto& [identity, disk] : shared_disks(members))
      if (is_cluster_disk(disk)) chosen.insert(identity);
  for (const Host& host : hosts) {
    RETURN_IF_ERROR(plan_maps(host, chosen, plan));
    plan_queueing(host, chosen, plan);
  }
  for (const auto& identity : chosen) {
    const auto paths = [&](const Host& host) { return host.disks.at(identity).paths; };
    const auto [least, most] = std::ranges::minmax_element(hosts, {}, paths);
    if (paths(*least) < paths(*most))
      plan->notes.push_back(
          fmt::format("{} has fewer paths to disk {} than {}. For iSCSI, repeat setup with: --portal ADDRESS",
                      least->name, identity, most->name));
  }
  return {};
}

}  // namespace holdfast::setup
