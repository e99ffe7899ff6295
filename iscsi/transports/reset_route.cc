#include "iscsi/transports/reset_route.h"

#include <algorithm>
#include <filesystem>

#include "base/strings.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/iscsi_session.h"
#include "iscsi/scsi/reset.h"
#include "iscsi/transports/kernel_reset.h"

namespace holdfast::scsi {
namespace {

constexpr Duration capabilities_timeout = Duration::seconds(2);

// `host` is the directory of a SCSI host. Real adapters and those of VMware have the same drivers as QEMU's
// copies, and pass the reset on.
bool swallows_reset(const std::string& host, const std::string& sys) {
  const std::string driver = disk::attribute(host + "/proc_name");
  if (driver == "mptsas") return disk::attribute(host + "/board_name").starts_with("QEMU");
  if (driver == "vmw_pvscsi") return disk::attribute(sys + "/class/dmi/id/sys_vendor") == "QEMU";
  return driver == "virtio_scsi";
}

}  // namespace

ResetRoute reset_route_of(const std::string& path, const std::string& sys) {
  if (!path.starts_with("/dev/")) return ResetRoute::direct;
  std::error_code missing;
  const std::string name = std::filesystem::weakly_canonical(path, missing).filename();
  if (disk::iscsi_session(name, sys)) return ResetRoute::direct;
  // The SCSI device is named HOST:CHANNEL:TARGET:LUN.
  const std::string address =
      std::filesystem::canonical(fmt::format("{}/block/{}/device", sys, name), missing).filename();
  const std::string host =
      fmt::format("{}/class/scsi_host/host{}", sys, address.substr(0, address.find(':')));
  return swallows_reset(host, sys) ? ResetRoute::swallowed : ResetRoute::unknown;
}

Status check_reset_routes(const std::vector<std::string>& paths) {
  for (const std::string& path : paths)
    if (reset_route_of(path) == ResetRoute::swallowed)
      return fail(swallowed_reset_error(fmt::format("the emulated adapter of {}", path)));
  return {};
}

Status check_can_stop_writes(const std::vector<std::string>& paths, bool may_send) {
  Status routes = check_reset_routes(paths);
  if (routes || std::ranges::any_of(paths, is_on_linux_target)) return routes;
  if (!may_send) return {};
  for (const std::string& path : paths) {
    HOLDFAST_TRY(const auto attachment, Attachment::parse(path));
    const auto lun = make_lun(attachment);
    if (!lun->open(capabilities_timeout)) continue;
    // Other checks report a disk without reservations.
    if (const auto can = lun->capabilities(capabilities_timeout))
      return can->may_abort() || !can->persistent_reservations ? Status{} : routes;
  }
  return {};
}

}  // namespace holdfast::scsi
