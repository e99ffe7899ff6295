#include "iscsi/block/disk_name.h"

#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <vector>

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/text/wwn.h"
#include "iscsi/block/nvme_controllers.h"
#include "kmod/user/gate.h"

namespace holdfast::disk {
namespace {

namespace files = std::filesystem;

// In the letters of the disk itself, if it is attached. The text in a t10 identity has both kinds.
std::string in_its_letters(const std::string& identity, const std::string& sys) {
  for (const auto& entry : entries_of(sys + "/block"))
    if (auto own = identity_of(sys, entry.filename()); same_letters(own, identity)) return own;
  return parse_wwn(identity);
}

// What the kernel calls it at present, such as "sdb"; empty: it is not here. A service may have a private
// /dev, and udev drops its links when it probes a disk that does not answer: /sys knows the disk all the
// same.
std::string kernel_name(const std::string& text, const std::string& sys, const std::string& dev) {
  const std::string last = files::path(text).filename();
  std::vector<std::string> paths{text};
  if (!text.starts_with("/"))
    paths = {dev + "/" + last, dev + "/mapper/" + last, dev + "/disk/by-id/" + last};
  for (const auto& path : paths)
    if (char* real = realpath(path.c_str(), nullptr); real != nullptr) {
      std::string name = files::path(real).filename();
      free(real);
      return name;
    }
  for (const auto& entry : entries_of(sys + "/block"))
    if (const std::string name = entry.filename();
        name == last || attribute(entry.string() + "/dm/name") == last)
      return name;
  return {};
}

std::unexpected<Error> no_disk(std::string why) {
  return fail(ErrorCode::unsupported, std::move(why), 0, "Specify a whole SCSI or NVMe disk");
}

Result<std::string> identity_behind(const std::string& name, const std::string& text,
                                    const std::string& sys) {
  const std::string block = sys + "/block/" + name;
  std::error_code ignored;
  if (!files::exists(block, ignored))
    return no_disk(
        "'" + text + "' is " +
        (files::exists(sys + "/class/block/" + name, ignored) ? "a partition, not a disk" : "not a disk"));
  const std::string mapped = attribute(block + "/dm/name"), uuid = attribute(block + "/dm/uuid");
  if (!mapped.empty()) {
    if (gates::is_part_name(mapped) || uuid.starts_with("part"))
      return no_disk(fmt::format("'{}' is a partition, not a disk", text));
    if (!uuid.starts_with("mpath-") && !gates::is_gate_name(mapped))
      return no_disk(fmt::format("'{}' is the volume {}, not a disk", text, mapped));
    // Any of the paths will do.
    for (const auto& path : files::directory_iterator(block + "/slaves", ignored))
      return identity_behind(path.path().filename(), text, sys);
    if (auto identity = parse_wwn(uuid); !identity.empty()) return identity;
  }
  if (name.starts_with("vd"))
    return fail(ErrorCode::unsupported, fmt::format("'{}' is a virtio disk, which has no reservations", text),
                0, "Attach the disk to the virtual machine with virtio-scsi, as device 'lun'");
  for (const auto& controller : nvme_controllers(name, sys))
    if (controller.fabric == "pcie")
      return fail(fmt::format("'{}' cannot be shared", text), check_nvme_host({controller}).error());
  if (!is_whole_disk(sys, name)) return no_disk(fmt::format("'{}' is not a SCSI or NVMe disk", text));
  if (auto identity = identity_of(sys, name); !identity.empty()) return identity;
  return no_disk(fmt::format("'{}' reports no identity in VPD page 0x83", text));
}

}  // namespace

std::string attribute(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  std::getline(file, line);
  while (!line.empty() && line.back() == ' ') line.pop_back();
  return line;
}

std::string block_folder(const std::string& node) {
  return "/sys/block/" + files::path(node).filename().string();
}

bool is_whole_disk(const std::string& sys, const std::string& name) {
  if (!is_nvme(name)) return name.starts_with("sd");
  // Native multipath hides the paths. A disk of this kind stays while it has no controller.
  return attribute(sys + "/block/" + name + "/hidden") == "0" &&
         !std::ranges::count(nvme_controllers(name, sys), "pcie", &NvmeController::fabric);
}

std::string identity_of(const std::string& sys, const std::string& name) {
  std::string identity = attribute(sys + "/block/" + name + "/device/wwid");
  return identity.empty() ? attribute(sys + "/block/" + name + "/wwid") : identity;
}

Result<std::string> identify(const std::string& text, const std::string& sys, const std::string& dev) {
  if (is_lun_url(text)) return text;
  if (is_disk_identity(text)) return in_its_letters(text, sys);
  if (!text.starts_with('/')) {
    // Bare digits can also be the EUI or UUID of an attached disk.
    for (const auto& name : names_in(sys + "/block"))
      if (auto own = identity_of(sys, name); has_all_digits(text, own)) return own;
    if (auto identity = parse_wwn(text); !identity.empty()) return in_its_letters(identity, sys);
  }
  // Elsewhere a look at a link may hang, as on a network file system.
  const bool below_dev = files::path(text).lexically_normal().string().starts_with(dev + "/");
  if (text.find('/') != std::string::npos && !below_dev)
    return fail(ErrorCode::invalid_argument,
                fmt::format("'{}' is no path below {}", shown_device(text), dev));
  if (const std::string name = kernel_name(text, sys, dev); !name.empty())
    return identity_behind(name, text, sys);
  if (auto identity = parse_wwn(text); !identity.empty()) return identity;
  return fail(ErrorCode::not_found,
              fmt::format("this machine has no disk '{}'{}", text,
                          is_wwn_suffix(text) ? ", and the whole WWN is required here" : ""));
}

std::string name_for_every_boot(const std::string& text) {
  constexpr std::string_view network_address = "naa.";
  const auto identity = identify(normalize_disk_name(text).value_or(text));
  if (identity)
    for (const auto& name : names_in("/sys/block"))
      if (is_nvme(name) && identity_of("/sys", name) == *identity) return "/dev/disk/by-id/nvme-" + *identity;
  if (!identity || is_lun_url(text)) return text;
  if (identity->starts_with(network_address))
    return "/dev/disk/by-id/wwn-0x" + identity->substr(network_address.size());
  if (text.starts_with('/')) return text;
  // The digit is the type of the designator: EUI-64, SCSI name or T10 vendor id.
  for (const char* prefix : {"scsi-2", "scsi-8", "scsi-1"})
    for (const auto& link : entries_of("/dev/disk/by-id"))
      if (link.filename().string().starts_with(prefix) && identify(link).value_or("") == *identity)
        return link;
  return text;
}

}  // namespace holdfast::disk
