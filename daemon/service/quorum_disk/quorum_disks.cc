#include "service/quorum_disk/quorum_disks.h"
#include <map>
#include "iscsi/nvme/tcp_paths.h"
#include "journal/journal.h"
#include "storage/quorum/open_lun.h"

namespace holdfast {
namespace {

using PathErrors = std::map<std::string, std::string>;

auto completion(const std::function<void(core::Event)>& report) {
  return [report](core::LunResult result) { report(core::LunCompleted{std::move(result)}); };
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

LunExecutor::Find finder(const NodeConfig& config, uint32_t session,
                         const std::shared_ptr<scsi::PathBoard>& paths) {
  return [=](const std::string& device) {
    return make_quorum_lun(quorum_on(config, device), session, paths, records_of(config));
  };
}

core::QuorumPathsSeen log_changes(const std::vector<scsi::PathState>& now, PathErrors& known) {
  core::QuorumPathsSeen seen;
  for (const auto& path : now) {
    std::string& error = known[path.path];
    if (now.size() > 1 && error != path.error)
      log(path.error.empty() ? Priority::notice : Priority::warning,
          path.error.empty() ? fmt::format("Quorum disk path {} works again", path.path)
                             : fmt::format("Cannot use quorum disk path {}: {}", path.path, path.error));
    error = path.error;
    seen.paths.push_back({path.path, path.in_use, path.error});
  }
  return seen;
}

}  // namespace

QuorumDisks::QuorumDisks(const NodeConfig& config, const std::function<void(core::Event)>& report)
    : current_(make_quorum_lun(config.quorum, 1, paths_, records_of(config)).value_or(nullptr),
               completion(report), finder(config, 1, paths_), fence_maker(config), pending_),
      successor_(nullptr, completion(report), finder(config, 2, std::make_shared<scsi::PathBoard>()),
                 fence_maker(config), pending_),
      watch_(paths_,
             [report, known = PathErrors()](const auto& now) mutable { report(log_changes(now, known)); }) {}

}  // namespace holdfast
