#include "iscsi/nvme/tcp_paths.h"

#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/nvme_lun.h"

#include <utility>

namespace holdfast::nvme {
namespace {

bool is_plain_tcp(const disk::NvmeController& controller) {
  return controller.fabric == "tcp" && !controller.secured;
}

scsi::Attachment path_through(const disk::NvmeController& controller, const std::string& device,
                              const std::string& sys) {
  constexpr uint16_t default_port = 4420;
  const std::string name = base_name(device);
  scsi::Attachment path;
  path.kind = scsi::Attachment::Kind::nvme_tcp;
  path.host = controller.address;
  path.port = to_number<uint16_t>(controller.port).value_or(default_port);
  path.target = controller.subsystem;
  path.nvme = {to_number<uint32_t>(disk::attribute(fmt::format("{}/block/{}/nsid", sys, name))).value_or(0),
               disk::identity_of(sys, name),
               controller.host_nqn,
               controller.host_id,
               controller.source_address,
               controller.interface};
  return path;
}

}  // namespace

bool needs_kernel(const std::vector<std::string>& devices, const std::string& sys) {
  return !std::ranges::all_of(devices, [&](const auto& device) {
    return std::ranges::all_of(disk::nvme_controllers(device, sys), is_plain_tcp);
  });
}

std::vector<scsi::Attachment> tcp_paths(const std::vector<std::string>& devices, const std::string& sys) {
  std::vector<scsi::Attachment> working, others;
  for (const auto& device : devices)
    for (const auto& controller : disk::nvme_controllers(device, sys)) {
      if (!is_plain_tcp(controller)) return {};
      if (controller.live)
        (controller.works ? working : others).push_back(path_through(controller, device, sys));
    }
  working.insert(working.end(), others.begin(), others.end());
  return working;
}

std::vector<scsi::Attachment> portals_of(const std::string& device, const std::string& sys) {
  std::vector<scsi::Attachment> out;
  for (const auto& controller : disk::nvme_controllers(device, sys)) {
    if (!is_plain_tcp(controller)) return {};
    if (controller.works) out.push_back(path_through(controller, device, sys));
  }
  if (out.size() < 2) out.clear();
  return out;
}

std::string unconnected_portal(const std::string& device) {
  for (const auto& controller : disk::nvme_controllers(device))
    if (is_plain_tcp(controller) && !controller.live) return controller.address;
  return {};
}

Result<std::unique_ptr<scsi::Lun>> connect_as(const std::vector<scsi::Attachment>& paths,
                                              const std::string& host_id, Duration limit) {
  Status opened = fail(ErrorCode::unsupported, "a second host id needs TCP without TLS or authentication");
  for (bool is_first = true; scsi::Attachment path : paths) {
    path.nvme.host_id = host_id;
    auto lun = std::make_unique<NvmeLun>(path, make_tcp_transport(path));
    Status result = lun->open(limit);
    if (result) return lun;
    if (std::exchange(is_first, false) || !is_refusal(opened.error())) opened = std::move(result);
  }
  return fail(std::move(opened.error()));
}

HostFence::Connect connector(std::string disk, Duration limit) {
  return [disk = std::move(disk), limit](const std::string& host_id) -> Result<std::unique_ptr<scsi::Lun>> {
    const auto found = disk::identify(disk).and_then([](const auto& id) { return disk::find_paths(id); });
    const auto paths = found ? tcp_paths(found->paths) : std::vector<scsi::Attachment>();
    if (paths.empty() && !(found && needs_kernel(found->paths)))
      return fail(ErrorCode::unreachable, "no controller of the NVMe namespace is connected");
    return connect_as(paths, host_id, limit);
  };
}

bool is_refusal(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::foreign ||
         error.code == ErrorCode::permission || error.code == ErrorCode::unsupported;
}

Result<bool> admits_new_hosts(const std::vector<scsi::Attachment>& paths, Duration limit) {
  const auto lun = connect_as(paths, "", limit);
  if (lun) return true;
  if (!is_refusal(lun.error())) return fail(lun.error());
  // A namespace that is missing for all hosts says nothing about host ids.
  if (lun.error().code == ErrorCode::not_found)
    RETURN_IF_ERROR(connect_as(paths, paths.front().nvme.host_id, limit));
  return false;
}

}  // namespace holdfast::nvme
