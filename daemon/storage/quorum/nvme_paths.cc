#include "storage/quorum/nvme_paths.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/tcp_paths.h"
#include "model/properties/bounds.h"

namespace holdfast {

void NvmePaths::load(const std::string& name) {
  const auto text = records_.load(name);
  if (!text) return records_.warn(fmt::format("{}, ignoring", text.error().text()));
  if (trim(*text) == "fixed") host_id_ = HostId::fixed;
  if (trim(*text) == "per-session") host_id_ = HostId::per_session;
}

void NvmePaths::choose(const std::string& name, HostId host_id) {
  if (std::exchange(host_id_, host_id) == host_id) return;
  if (const Status saved = records_.save(name, host_id == HostId::fixed ? "fixed\n" : "per-session\n");
      !saved)
    records_.warn(fmt::format("{}, ignoring", saved.error().text()));
}

// A path stays while its controller reconnects.
void NvmePaths::update_paths(const std::vector<std::string>& devices) {
  auto paths = nvme::tcp_paths(devices);
  for (auto& path : paths) path.nvme.host_id.clear();
  for (const auto& device : devices)
    for (const auto& controller : disk::nvme_controllers(device))
      for (const auto& known : paths_)
        if (known.host == controller.address &&
            std::ranges::count(paths, known.text(), &scsi::Attachment::text) == 0 && !controller.live)
          paths.push_back(known);
  if (!paths.empty()) paths_ = std::move(paths);
}

Result<std::vector<scsi::Attachment>> NvmePaths::find(const std::string& identity) {
  const auto found = disk::find_paths(identity);
  // The kernel removes a namespace after a long outage. Its addresses then stay in use.
  if (!found || !found->kernel() || !disk::is_nvme(found->paths.front())) return paths_;
  const std::string name = base_name(identity) + ".host-id";
  if (host_id_ == HostId::undecided) load(name);
  if (nvme::needs_kernel(found->paths)) choose(name, HostId::fixed);
  if (const auto live = nvme::tcp_paths(found->paths); host_id_ == HostId::undecided && !live.empty()) {
    HOLDFAST_TRY(const bool admitted, nvme::admits_new_hosts(live, core::lun_open_max));
    choose(name, admitted ? HostId::per_session : HostId::fixed);
  }
  if (host_id_ == HostId::fixed) return paths_ = {};
  if (host_id_ == HostId::per_session) update_paths(found->paths);
  if (!paths_.empty()) return paths_;
  return fail(ErrorCode::unreachable, fmt::format("Cannot open {}: no controller is connected", identity), 0,
              "Check the paths with: nvme list-subsys");
}

}  // namespace holdfast
