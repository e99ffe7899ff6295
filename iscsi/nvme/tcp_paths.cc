#include "iscsi/nvme/tcp_paths.h"

#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/nvme_lun.h"

namespace holdfast::nvme {

std::vector<scsi::Attachment> tcp_paths(const std::vector<std::string>& devices, const std::string& sys) {
  constexpr uint16_t default_port = 4420;
  std::vector<scsi::Attachment> working, others;
  for (const auto& device : devices) {
    const std::string name = base_name(device);
    for (const auto& controller : disk::nvme_controllers(name, sys)) {
      if (controller.fabric != "tcp" || controller.secured) return {};
      scsi::Attachment& path = (controller.works ? working : others).emplace_back();
      path.kind = scsi::Attachment::Kind::nvme_tcp;
      path.host = controller.address;
      path.port = to_number<uint16_t>(controller.port).value_or(default_port);
      path.target = controller.subsystem;
      path.nvme = {
          to_number<uint32_t>(disk::attribute(fmt::format("{}/block/{}/nsid", sys, name))).value_or(0),
          disk::identity_of(sys, name),
          controller.host_nqn,
          "",
          controller.source_address,
          controller.interface};
    }
  }
  working.insert(working.end(), others.begin(), others.end());
  return working;
}

Result<std::unique_ptr<scsi::Lun>> connect_as(const std::vector<scsi::Attachment>& paths,
                                              const std::string& host_id, Duration limit) {
  Status opened = fail(ErrorCode::unsupported, "a second host id needs TCP without TLS or authentication");
  for (scsi::Attachment path : paths) {
    path.nvme.host_id = host_id;
    auto lun = std::make_unique<NvmeLun>(path, make_tcp_transport(path));
    if ((opened = lun->open(limit))) return lun;
  }
  return fail(std::move(opened.error()));
}

}  // namespace holdfast::nvme
