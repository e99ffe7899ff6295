#include "storage/quorum/open_lun.h"

#include "base/disk_identity.h"
#include "base/witness_name.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/transports/helper_process.h"
#include "storage/quorum/local_lun.h"
#include "storage/quorum/nvme_paths.h"
#include "witness/client/witness_lun.h"

namespace holdfast {
namespace {

Result<std::vector<scsi::Attachment>> find_paths(const std::string& device, std::string* identity) {
  if (is_lun_url(device)) return scsi::Attachment::parse_all(device);
  // Resolve the name only once, because it may later refer to another disk.
  if (identity->empty())
    if (auto found = disk::identify(device)) *identity = *found;
  const auto found = disk::find_device(*identity);
  if (!found && !identity->empty() && !device.starts_with('/')) return fail(found.error());
  // A disk without an identity has one path. Any other failure is reported when the disk is opened.
  const std::vector<std::string> paths = found ? found->paths : std::vector<std::string>{device};
  std::vector<scsi::Attachment> out;
  for (const auto& path : paths) {
    HOLDFAST_TRY(auto attachment, scsi::Attachment::parse(path));
    attachment.is_one_of_several = paths.size() > 1;
    out.push_back(std::move(attachment));
  }
  return out;
}

// A command to a kernel disk may never return, which makes its sender unkillable, so a helper process sends
// it.
std::unique_ptr<scsi::Lun> make_path_lun(const scsi::Attachment& path) {
  return path.kind == scsi::Attachment::Kind::block_device ? scsi::make_helper_lun(path)
                                                           : scsi::make_lun(path);
}

// Finds the paths of a device again for each session.
class PathFinder {
 public:
  PathFinder(std::string device, std::string initiator_name, uint32_t session, bool is_quorum,
             nvme::Records records = {})
      : device_(std::move(device)),
        initiator_name_(std::move(initiator_name)),
        session_(session),
        is_quorum_(is_quorum),
        nvme_paths_(std::move(records)) {}

  Result<std::vector<scsi::Attachment>> operator()() {
    HOLDFAST_TRY(auto paths, find_paths(device_, &identity_));
    if (is_quorum_ && !is_lun_url(device_)) {
      HOLDFAST_TRY(auto own, nvme_paths_.find(identity_));
      if (!own.empty()) return own;
    }
    for (auto& path : paths) {
      path.initiator_name = initiator_name_;
      path.isid_qualifier = session_;
      path.is_quorum = is_quorum_;
    }
    return paths;
  }

 private:
  std::string device_, initiator_name_, identity_;
  uint32_t session_;
  bool is_quorum_;
  NvmePaths nvme_paths_;
};

}  // namespace

Result<std::unique_ptr<scsi::Lun>> make_quorum_lun(const NodeConfig& config, uint32_t session,
                                                   std::shared_ptr<scsi::PathBoard> board,
                                                   nvme::Records records,
                                                   std::shared_ptr<const witness::Peers> peers) {
  const NodeConfig::Quorum& quorum = config.quorum;
  if (quorum.kind == "local") return make_local_lun(quorum.device);
  if (is_file_witness(quorum.device)) {
    board->set({}, {});
    if (!peers) peers = std::make_shared<witness::Peers>(known_peers(config));
    return witness::make_witness_lun(config, std::move(peers));
  }
  RETURN_IF_ERROR(scsi::Attachment::parse_all(quorum.device).transform([](auto&&) {}));
  return std::make_unique<scsi::PathsLun>(
      PathFinder(quorum.device, quorum.initiator_name, session, true, std::move(records)), make_path_lun,
      std::move(board));
}

Result<std::unique_ptr<scsi::Lun>> make_unit_lun(const std::string& device, const std::string& initiator_name,
                                                 uint32_t session, std::shared_ptr<scsi::PathBoard> board) {
  return std::make_unique<scsi::PathsLun>(PathFinder(device, initiator_name, session, false), make_path_lun,
                                          std::move(board));
}

Result<AllPaths> open_all_paths(const std::string& device, const std::string& initiator_name,
                                uint32_t session, Duration limit) {
  std::string identity;
  HOLDFAST_TRY(auto attachments, find_paths(device, &identity));
  AllPaths out;
  for (auto& path : attachments) {
    path.initiator_name = initiator_name;
    path.isid_qualifier = session;
    out.luns.push_back(make_path_lun(path));
    out.paths.push_back({path.text(), out.luns.back().get()});
  }
  out.attachments = std::move(attachments);
  Error errors;
  for (auto& path : out.paths) {
    Status opened = path.lun->open(limit);
    if (opened && path.lun->stands_by())
      opened = fail(ErrorCode::busy, fmt::format("Cannot use LUN {}: this path is in standby", path.name), 0,
                    "Make the path active on the array, or use another path");
    if (opened) {
      std::swap(out.paths.front(), path);
      for (const auto& portal : nvme::portals_of(out.paths.front().name)) {
        out.luns.push_back(scsi::make_lun(portal));
        out.paths.push_back({portal.text(), out.luns.back().get()});
      }
      return out;
    }
    if (&path == &out.paths.front())
      errors = opened.error();
    else
      errors.message += "; " + opened.error().message;
  }
  return fail(std::move(errors));
}

}  // namespace holdfast
