#include <sys/statvfs.h>
#include <sys/utsname.h>

#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "base/version.h"
#include "check/host/host_facts.h"
#include "config/node_config.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/transports/helper_process.h"
#include "netaddr/netlink.h"
#include "ops/session/files.h"

namespace holdfast::ops {
namespace {

constexpr Duration limit = Duration::seconds(3);

std::string initiator_name() {
  const auto file = read_file("/etc/iscsi/initiatorname.iscsi");
  constexpr std::string_view key = "InitiatorName=";
  for (auto& line : split(file.value_or(""), '\n'))
    if (line.starts_with(key)) return line.substr(key.size());
  return {};
}

std::vector<HostNetwork> networks() {
  std::vector<HostNetwork> out;
  const auto all = netaddr::list_addresses();
  if (!all) return out;
  for (const auto& item : *all) {
    const std::string text = item.address.to_string();
    const auto interface = netaddr::find_interface(item.interface);
    // Skip host-local addresses and unused container bridges.
    const bool own = text.starts_with("127.") || text == "::1" || text.starts_with("fe80:");
    if (own || item.prefix == item.address.prefix_max() || !interface || !interface->up ||
        !interface->carrier)
      continue;
    out.push_back({interface->name, text, item.prefix, interface->mtu});
  }
  return out;
}

bool has_reservations(const disk::Device& device) {
  auto attachment = scsi::Attachment::parse(device.paths.front());
  if (!attachment) return false;
  const auto lun = scsi::make_helper_lun(*attachment);
  if (!lun->open(limit)) return false;
  const auto can = lun->capabilities(limit);
  return can && can->persistent_reservations && can->supports(can->data_disk_type());
}

std::vector<HostDisk> disks(bool in_cluster) {
  std::vector<HostDisk> out;
  for (const auto& identity : disk::usable_disks()) {
    const auto device = disk::find_device(identity);
    HostDisk& disk = out.emplace_back();
    disk.identity = identity;
    if (!device) {
      disk.in_use = device.error().message;
      continue;
    }
    disk.device = device->node();
    disk.size_bytes = disk::bytes_of(device->node());
    const disk::PathCount paths = disk::count_paths(*device);
    disk.paths = static_cast<uint32_t>(paths.all);
    disk.working_paths = static_cast<uint32_t>(paths.working);
    if (disk::in_use(*device))
      disk.in_use = fmt::format("{} is mounted, or belongs to a volume or array", device->node());
    // A cluster's disk is not queried, because that could consume a unit attention.
    if (disk.in_use.empty() && !in_cluster) disk.reservations = has_reservations(*device);
  }
  return out;
}

uint64_t free_bytes() {
  struct statvfs space {};
  for (const char* folder : {"/var/lib/holdfast", "/var/lib"})
    if (statvfs(folder, &space) == 0) return space.f_bavail * space.f_frsize;
  return 0;
}

}  // namespace

HostFacts look_at_host(const Context& context) {
  HostFacts out;
  utsname system{};
  if (uname(&system) == 0) {
    out.name = system.nodename;
    out.kernel = system.release;
  }
  out.release = version_text();
  if (const auto config = load_node_config(context.config_path)) out.cluster = config->cluster_name;
  out.initiator = initiator_name();
  out.nvme_host_id = disk::nvme_host_id();
  out.clock_synchronized = wall_clock_is_synchronized();
  out.module = exists("/dev/holdfast");
  out.free_bytes = free_bytes();
  out.networks = networks();
  out.disks = disks(!out.cluster.empty());
  out.time_ms = context.environment.unix_time() * 1000;
  return out;
}

}  // namespace holdfast::ops
