#include "check/probes/inspection.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <vector>

#include "base/disk_identity.h"
#include "base/process/process.h"
#include "base/text/utf8.h"
#include "check/probes/question.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/block/multipath.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/block/storage_system.h"
#include "iscsi/probe/target_pings.h"
#include "iscsi/scsi/lun.h"
#include "iscsi/transports/reset_route.h"
#include "monitor/runtime/monitor.h"
#include "netaddr/netlink.h"
#include "netaddr/ping.h"
#include "netaddr/try_ports.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {
namespace {

constexpr Duration path_limit = Duration::seconds(2), disk_limit = Duration::seconds(6),
                   connect_limit = Duration::seconds(2), links_limit = Duration::seconds(15);
constexpr unsigned ip_packet_max = 65535;  // The loopback MTU is larger.

// Opens each path separately, because a listed path may be dead.
void try_paths(const Look::Disk& asked, const std::vector<std::string>& paths, api::DiskSight* out) {
  std::string trouble;
  uint32_t working = 0;
  for (const auto& path : paths) {
    auto attachment = scsi::Attachment::parse(path);
    if (!attachment) return out->set_error(attachment.error().text());
    attachment->initiator_name = asked.initiator();
    attachment->isid_qualifier = asked.session();
    auto lun = scsi::make_lun(*attachment);
    if (const Status opened = lun->open(path_limit); !opened) {
      trouble = opened.error().text();
      continue;
    }
    if (++working > 1) continue;
    out->set_size_bytes(lun->size_bytes());
    // Only the LUN knows the identity behind a URL.
    if (is_lun_url(asked.disk()))
      if (const auto can = lun->capabilities(path_limit); can && !can->identities.empty())
        out->set_identity(can->identities.front());
  }
  out->set_working_paths(working);
  if (working == 0) out->set_error(trouble.empty() ? "no path to the disk works" : trouble);
}

api::NodePreflight look_at_disk(const Look::Disk& asked) {
  api::NodePreflight seen;
  const auto device = disk::find_device(asked.disk());
  // A disk in use may have active volumes.
  if (!device && asked.held()) return seen;
  api::DiskSight& out = *seen.add_disks();
  out.set_resource(asked.resource());
  out.set_identity(asked.disk());
  if (!device) {
    out.set_error(device.error().text());
    return seen;
  }
  out.set_identity(device->identity);
  for (const auto& name : disk::storage_system_names(*device)) out.add_storage_system(to_utf8(name));
  const disk::PathCount paths = disk::count_paths(*device);
  out.set_paths(static_cast<uint32_t>(paths.all));
  out.set_working_paths(static_cast<uint32_t>(paths.working));
  if (const auto controllers = disk::nvme_controllers(device->paths.front()); !controllers.empty()) {
    out.set_size_bytes(disk::bytes_of(device->node()));
    out.set_nvme_host_id(controllers.front().host_id);
    out.set_advice(disk::nvme_advice(controllers));
    if (const Status usable = disk::check_nvme_host(controllers); !usable)
      out.set_error(usable.error().text());
    if (paths.working == 0) out.set_error("no path to the disk works");
    return seen;
  }
  out.set_advice(disk::missing_map_warning(*device));
  if (const Status safe = scsi::check_can_stop_writes(device->paths, !asked.held()); !safe)
    append_item(*out.mutable_advice(), ". ",
                fmt::format("Disk {} cannot fail over safely: {}", device->identity, safe.error().text()));
  // A command to a disk in use could consume the unit attention that its writer needs.
  if (asked.held() && device->kernel()) {
    out.set_size_bytes(disk::bytes_of(device->node()));
    return seen;
  }
  try_paths(asked, {device->paths.begin(), device->paths.begin() + static_cast<long>(device->working)}, &out);
  if (device->working == 0) out.set_error("no path to the disk works");
  return seen;
}

api::NodePreflight measure_targets(const Look& asked) {
  std::vector<scsi::Attachment> paths;
  for (const auto& disk : asked.measured_targets()) {
    const auto device = disk::find_paths(disk.disk());
    if (!device) continue;  // The check of the disk reports this.
    for (const auto& path : device->paths)
      if (auto attachment = scsi::Attachment::parse(path)) {
        attachment->initiator_name = disk.initiator();
        paths.push_back(std::move(*attachment));
      }
  }
  api::NodePreflight seen;
  for (const auto& warning : scsi::TargetPings().warnings(paths)) seen.add_target_warnings(to_utf8(warning));
  return seen;
}

// Returns the MTU of the interface that has the address.
Result<unsigned> find_interface_of(const netaddr::Address& address, std::string* name) {
  HOLDFAST_TRY(const auto all, netaddr::list_addresses());
  for (const auto& item : all) {
    if (item.address != address) continue;
    HOLDFAST_TRY(const auto interface, netaddr::find_interface(item.interface));
    *name = interface.name;
    return std::min(interface.mtu, ip_packet_max);
  }
  return fail(ErrorCode::not_found, fmt::format("no interface has the address {}", address.to_string()));
}

api::NodePreflight look_at_network(const std::vector<const Look::Link*>& links) {
  api::NodePreflight seen;
  const auto from = netaddr::Address::parse(links.front()->from());
  std::vector<netaddr::Address> addresses;
  std::vector<netaddr::Port> ports;
  std::string name;
  const auto mtu = from.and_then([&](const auto& address) { return find_interface_of(address, &name); });
  if (!mtu) return seen;  // The heartbeat check reports this.
  std::vector<const Look::Link*> known;
  for (const Look::Link* link : links) {
    const auto to = netaddr::Address::parse(link->to());
    if (!to || to->family != from->family) continue;
    known.push_back(link);
    addresses.push_back(*to);
    ports.push_back({*to, static_cast<uint16_t>(link->port())});
  }
  const auto taken = netaddr::try_ports(*from, ports, connect_limit);
  const auto pings = netaddr::ping(*from, *mtu, addresses);
  for (size_t i = 0; i < known.size(); ++i) {
    api::LinkSight& out = *seen.add_links();
    out.set_network(known[i]->network());
    out.set_node(known[i]->node());
    out.set_interface(name);
    out.set_mtu(*mtu);
    if (!taken[i]) out.set_tcp_error(taken[i].error().text());
    if (!pings) continue;
    const netaddr::Ping& ping = (*pings)[i];
    out.set_pings(ping.sent);
    out.set_answers(ping.answered);
    out.set_round_trip_us(static_cast<uint32_t>(ping.round_trip.us()));
    out.set_path_mtu(ping.packet_max);
  }
  return seen;
}

}  // namespace

int look_main(const std::string& question, const std::string& answer) {
  Look asked;
  if (!read_question(question, &asked)) return exit_usage;
  // This process has one thread, so a forked child can run any code.
  const auto look = [&](const std::string& what, Duration limit,
                        const std::function<api::NodePreflight()>& work) {
    return run_in_copy(
               [&] {
                 add_answer(answer, work());
                 return 0;
               },
               limit, what)
        .transform([](int) {});
  };
  struct statvfs space {};
  api::NodePreflight here;
  if (statvfs(asked.state_dir().c_str(), &space) == 0) here.set_free_bytes(space.f_bavail * space.f_frsize);
  add_answer(answer, here);
  std::map<std::string, std::vector<const Look::Link*>> networks;
  for (const auto& link : asked.links()) networks[link.from()].push_back(&link);
  for (const auto& [from, links] : networks)
    if (const Status done = look(fmt::format("checking the network of {}", from), links_limit,
                                 [&links = links] { return look_at_network(links); });
        !done)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", done.error().text().c_str());
  for (const auto& disk : asked.disks())
    if (const Status done = look("checking the disk", disk_limit, [&] { return look_at_disk(disk); });
        !done) {
      api::NodePreflight hangs;
      hangs.add_disks()->set_resource(disk.resource());
      hangs.mutable_disks(0)->set_error(done.error().text());
      add_answer(answer, hangs);
    }
  if (!asked.measured_targets().empty()) add_answer(answer, measure_targets(asked));
  return exit_orderly;
}

}  // namespace holdfast::monitor
