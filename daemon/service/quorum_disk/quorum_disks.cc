#include "service/quorum_disk/quorum_disks.h"
#include <map>
#include <utility>
#include "base/crc32c.h"
#include "base/disk_identity.h"
#include "base/text/utf8.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/storage_system.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/transports/reset_route.h"
#include "journal/journal.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

using PathErrors = std::map<std::string, std::string>;

// Completes the result of an open. Adds nothing for a file, or for a disk that has disappeared since.
void add_facts_of_paths(const std::string& device, core::LunResult* opened) {
  const auto found = disk::identify(device).and_then([](const auto& name) { return disk::find_paths(name); });
  if (!found) return;
  for (const auto& name : disk::storage_system_names(*found)) opened->storage_system.push_back(to_utf8(name));
  if (opened->preempt_and_abort) return;
  if (const Status routes = scsi::check_reset_routes(found->paths); !routes)
    opened->fencing_problem = routes.error();
}

nvme::Records records_of(const NodeConfig& config) {
  return nvme::records_in(config.state_dir, [](const std::string& text) { log(Priority::warning, text); });
}

LunExecutor::MakeFence fence_maker(const NodeConfig& config) {
  return [=](const std::string& device) {
    const std::string& disk = device.empty() ? config.quorum.device : device;
    return nvme::HostFence(disk, nvme::connector(disk, core::lun_open_max), records_of(config));
  };
}

core::QuorumPathsSeen log_changes(const std::vector<scsi::PathState>& now, PathErrors& known) {
  core::QuorumPathsSeen seen;
  for (const auto& path : now) {
    std::string& error = known[path.path];
    if (now.size() > 1 && error != path.error)
      log(path.error.empty() ? Priority::notice : Priority::warning,
          path.error.empty() ? fmt::format("Quorum LUN path {} works again", path.path)
                             : fmt::format("Cannot use quorum LUN path {}: {}", path.path, path.error));
    error = path.error;
    seen.paths.push_back({path.path, path.in_use, path.error});
  }
  return seen;
}

}  // namespace

uint32_t session_of(uint8_t slot, const std::string& device) {
  if (slot <= core::successor_slot) return slot + 1;
  return 0x1000000 | (crc32c(device.data(), device.size()) & 0xffffff);
}

QuorumDisks::QuorumDisks(const NodeConfig& config, std::shared_ptr<const witness::Peers> peers,
                         const std::function<void(core::Event)>& report)
    : config_(config),
      peers_(std::move(peers)),
      report_(report),
      watch_(paths_,
             [report, known = PathErrors()](const auto& now) mutable { report(log_changes(now, known)); }) {}

// All slots close at once, so that their timeouts overlap.
QuorumDisks::~QuorumDisks() {
  for (const auto& disk : disks_)
    if (disk) disk->begin_close();
}

void QuorumDisks::execute(const core::LunOp& op) {
  if (op.slot == core::first_slot && !op.device.empty() &&
      std::exchange(first_device_, op.device) != op.device)
    *is_first_removed_ = false;
  disk_of(op.slot).execute(op);
}

void QuorumDisks::on_witnesses_changed(const std::vector<std::string>& devices) {
  *is_first_removed_ =
      std::ranges::none_of(devices, [&](const auto& device) { return same_disk(device, first_device_); });
  if (*is_first_removed_) paths_->set({}, {});
}

QuorumDisk& QuorumDisks::disk_of(uint8_t slot) {
  auto& disk = disks_.at(slot);
  if (disk) return *disk;
  const bool is_first = slot == core::first_slot;
  const auto opened = std::make_shared<std::string>();  // the device; used only by the thread of the slot
  const auto find = [config = config_, slot, opened, peers = peers_,
                     paths =
                         is_first ? paths_ : std::make_shared<scsi::PathBoard>()](const std::string& device) {
    NodeConfig other = config;
    if (!device.empty()) other.quorum = quorum_on(config, device);
    *opened = other.quorum.device;
    return make_quorum_lun(other, session_of(slot, device), paths, records_of(config), peers);
  };
  const auto completion = [opened, report = report_, is_first, is_removed = is_first_removed_,
                           paths = paths_](core::LunResult result) {
    if (is_first && *is_removed) paths->set({}, {});  // A late command may have recorded them again.
    if (result.lun_bytes != 0) add_facts_of_paths(*opened, &result);
    report(core::LunCompleted{std::move(result)});
  };
  disk = std::make_unique<QuorumDisk>(is_first ? find("").value_or(nullptr) : nullptr, completion, find,
                                      fence_maker(config_), pending_);
  return *disk;
}

}  // namespace holdfast
