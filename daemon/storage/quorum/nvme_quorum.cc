#include "storage/quorum/nvme_quorum.h"

#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/keys.h"
#include "iscsi/nvme/takeover_check.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"
#include "iscsi/scsi/reset.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

constexpr Duration nvme_check_limit = Duration::seconds(10);

// Returns nothing for other devices.
std::vector<std::string> nvme_disks_of(const std::string& device) {
  const auto found = disk::identify(device).and_then([](const auto& id) { return disk::find_paths(id); });
  return found && found->kernel() && disk::is_nvme(found->paths.front()) ? found->paths
                                                                         : std::vector<std::string>();
}

// The kernel's device is one host, so it can test only the commands. They need a blank device without keys.
Status check_commands(const std::string& device, uint16_t tag) {
  HOLDFAST_TRY(const auto all, open_all_paths(device, "", 0, nvme_check_limit));
  scsi::Lun& lun = *all.paths.front().lun;
  const scsi::ProbeReport seen = scsi::probe(lun);
  if (seen.error) return fail(*seen.error);
  if (!seen.contents.empty()) return {};
  RETURN_IF_ERROR(scsi::clear_all(lun, nvme_check_limit));
  const auto last = scsi::test_commands(all.paths, seen.capabilities, tag, nvme_check_limit).steps.back();
  if (!last.passed)
    return fail(ErrorCode::unsupported,
                fmt::format("the NVMe target failed the test '{}': {}", last.name, last.detail));
  if (!seen.reservation.held()) return {};
  return scsi::reserve_idle(lun, ReservationKey::make(tag, 0, seen.reservation.key.node()),
                            scsi::ReservationType::write_exclusive, nvme_check_limit);
}

}  // namespace

Status check_nvme_quorum(const std::string& device, uint16_t tag) {
  const auto disks = nvme_disks_of(device);
  if (disks.empty()) return {};
  const auto paths = nvme::tcp_paths(disks);
  return paths.empty() ? check_commands(device, tag) : nvme::check_takeover(paths, tag, nvme_check_limit);
}

Status check_new_nvme_quorum(const std::string& device, uint16_t tag) {
  if (nvme_disks_of(device).empty()) return {};
  HOLDFAST_TRY(const auto all, open_all_paths(device, "", 0, nvme_check_limit));
  const scsi::ProbeReport seen = scsi::probe(*all.paths.front().lun);
  if (seen.error) return fail(*seen.error);
  // The key of a data disk has a record of its writes, or a generation.
  const auto is_idle = [&](ReservationKey key) {
    return key.tag() == tag && key.counter() == 0 && key == nvme::owner_key(key);
  };
  if (!seen.contents.empty() || !std::ranges::all_of(seen.registered.keys, is_idle)) return {};
  return check_nvme_quorum(device, tag);
}

}  // namespace holdfast
