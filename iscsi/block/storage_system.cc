#include "iscsi/block/storage_system.h"

#include <filesystem>

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/strings.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/iscsi_session.h"
#include "iscsi/block/nvme_controllers.h"

namespace holdfast::disk {
namespace {

void add_name(const char* kind, const std::string& value, std::set<std::string>* names) {
  if (!value.empty()) names->insert(fmt::format("{} {}", kind, to_lower_ascii(value)));
}

void add_names_of_url(const std::string& url, std::set<std::string>* names) {
  const auto parts = split(without_login(url), '/');
  if (parts.size() < 2) return;
  const std::string& portal = parts[0];
  add_name(
      "iSCSI portal",
      portal.starts_with('[') ? portal.substr(1, portal.find(']') - 1) : portal.substr(0, portal.find(':')),
      names);
  add_name("iSCSI target", parts[1], names);
}

// Adds the designators of VPD page 0x83 that describe the target device instead of the LUN or a port.
void add_target_designators(const std::string& page, std::set<std::string>* names) {
  constexpr size_t header_size = 4;
  constexpr uint8_t association_mask = 0x30, target_device = 0x20;
  const auto* bytes = reinterpret_cast<const uint8_t*>(page.data());
  for (size_t at = header_size; at + header_size <= page.size(); at += header_size + bytes[at + 3])
    if ((bytes[at + 1] & association_mask) == target_device &&
        at + header_size + bytes[at + 3] <= page.size())
      add_name("SCSI target device", to_hex(bytes + at + header_size, bytes[at + 3]), names);
}

void add_names_of_path(const std::string& sys, const std::string& path, std::set<std::string>* names) {
  for (const auto& controller : nvme_controllers(path, sys)) {
    add_name("NVMe subsystem", controller.subsystem, names);
    add_name("NVMe address", controller.address, names);
  }
  if (const auto session = iscsi_session(path, sys)) {
    add_name("iSCSI target", session->target, names);
    add_name("iSCSI portal", session->address, names);
  }
  std::error_code ignored;
  const auto device = std::filesystem::canonical(sys + "/block/" + base_name(path) + "/device", ignored);
  for (const std::string part : device) {
    if (part.starts_with("rport-")) {
      add_name("Fibre Channel node",
               attribute(fmt::format("{}/class/fc_remote_ports/{}/node_name", sys, part)), names);
    }
  }
  add_target_designators(read_file(device / "vpd_pg83").value_or(""), names);
}

}  // namespace

std::set<std::string> storage_system_names(const Device& disk, const std::string& sys) {
  std::set<std::string> names;
  for (const auto& path : disk.paths) {
    if (is_lun_url(path))
      add_names_of_url(path, &names);
    else
      add_names_of_path(sys, path, &names);
  }
  return names;
}

}  // namespace holdfast::disk
