#include <filesystem>

#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/nvme_lun.h"
#include "iscsi/scsi/scsi_lun.h"

namespace holdfast::scsi {

std::unique_ptr<Lun> make_lun(const Attachment& attachment) {
  if (attachment.kind == Attachment::Kind::nvme_tcp)
    return std::make_unique<nvme::NvmeLun>(attachment, nvme::make_tcp_transport(attachment));
  if (attachment.kind != Attachment::Kind::block_device)
    return std::make_unique<ScsiLun>(attachment, make_iscsi_transport(attachment));
  std::error_code missing;
  if (disk::is_nvme(std::filesystem::weakly_canonical(attachment.device, missing)))
    return std::make_unique<nvme::NvmeLun>(attachment, nvme::make_kernel_transport(attachment.device));
  return std::make_unique<ScsiLun>(attachment, make_sg_transport(attachment));
}

}  // namespace holdfast::scsi
