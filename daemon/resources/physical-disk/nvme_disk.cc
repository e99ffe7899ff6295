#include "nvme_disk.h"

#include "iscsi/block/drain.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/probe/probe.h"

namespace holdfast::disk {
namespace {

// Runs `work` on the first path that opens.
Status on_any_path(LunWorker& worker, Duration limit, std::function<Status(scsi::Lun&)> work) {
  constexpr int commands_max = 8;
  return worker.run(
      [limit, work = std::move(work)](Luns& luns) {
        Status opened;
        for (const auto& lun : luns)
          if ((opened = lun->ensure_open(limit))) return work(*lun);
        return opened;
      },
      limit * commands_max);
}

}  // namespace

Result<std::unique_ptr<NvmeDisk>> NvmeDisk::prepare(const Device& device, nvme::Records records, Claim* claim,
                                                    std::function<void()> on_event) {
  if (!device.kernel() || !is_nvme(device.paths.front())) return nullptr;
  claim->nvme_fence = std::make_shared<nvme::HostFence>(
      device.identity, nvme::connector(device.identity, claim->command_limit), std::move(records));
  claim->nvme_portals = [path = device.paths.front()] {
    Luns out;
    for (const auto& portal : nvme::portals_of(path)) out.push_back(scsi::make_lun(portal));
    return out;
  };
  claim->unconnected_portal = nvme::unconnected_portal(device.paths.front());
  HOLDFAST_TRY(auto events, nvme::EventWatch::start(device.paths, std::move(on_event)));
  return std::unique_ptr<NvmeDisk>(new NvmeDisk(*claim, std::move(events)));
}

Status NvmeDisk::check_not_a_quorum(LunWorker& worker) const {
  return on_any_path(worker, limit_, [limit = limit_](scsi::Lun& lun) -> Status {
    HOLDFAST_TRY(const auto contents, scsi::read_contents(lun, limit));
    if (std::ranges::none_of(contents, &scsi::Content::is_holdfast)) return {};
    return fail(ErrorCode::foreign, "Cannot use the disk: it contains a Holdfast quorum", 0,
                "Check the property Device. Erase a former quorum LUN with: dd if=/dev/zero of=DEVICE bs=1M "
                "count=1");
  });
}

Status NvmeDisk::record_stop(LunWorker& worker, const Device& device) const {
  if (!drain_writes(device, limit_) || !events_->stayed_connected()) return {};
  return on_any_path(worker, limit_, [own = own_, limit = limit_](scsi::Lun& lun) {
    return nvme::mark_drained(lun, own, limit);
  });
}

}  // namespace holdfast::disk
