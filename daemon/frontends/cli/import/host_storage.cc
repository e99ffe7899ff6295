#include "frontends/cli/import/host_storage.h"

#include <algorithm>

#include "base/disk_identity.h"
#include "base/text/saved_text.h"
#include "iscsi/block/disk_name.h"
#include "ops/pacemaker/cib/values.h"

namespace holdfast::cli {
namespace {

using pacemaker::Layer;

// Returns the disk for a name such as /dev/disk/by-id/wwn-0x6001…-part1, without a look at this machine.
std::optional<Layer> disk_in_name(const std::string& device) {
  constexpr std::string_view partition_mark = "-part";
  if (is_disk_identity(device)) return Layer{Layer::Kind::disk, device};
  const std::string name = base_name(device);
  const size_t mark = name.rfind(partition_mark);
  const auto partition =
      mark == std::string::npos ? 0U : to_number<uint32_t>(name.substr(mark + partition_mark.size()));
  const auto identity = disk::identify(name.substr(0, mark), "/dev/null", "/dev/null");
  if (!identity || !partition) return std::nullopt;
  return Layer{Layer::Kind::disk, *identity, *partition};
}

}  // namespace

Result<std::vector<std::vector<std::string>>> HostStorage::run(
    const std::vector<std::string>& command) const {
  const ops::ProgramResult result = environment_.run(command, Duration::seconds(30));
  if (result.exit_code != 0)
    return fail(ErrorCode::not_found,
                fmt::format("{} cannot find '{}' on this node (exit code {})", command.front(),
                            excerpt(command.back()), result.exit_code));
  std::vector<std::vector<std::string>> lines;
  for (const auto& line : nonblank_lines(result.output))
    if (auto words = pacemaker::split_words(line.text, " \t"); !words.empty())
      lines.push_back(std::move(words));
  return lines;
}

Status HostStorage::check_is_node(const std::vector<std::string>& nodes) {
  const auto prints_a_node = [&](const std::vector<std::string>& command) {
    const auto short_name = [](const std::string& name) { return name.substr(0, name.find('.')); };
    const std::string own = trim(environment_.run(command, Duration::seconds(30)).output);
    return std::ranges::any_of(nodes, [&](const std::string& node) {
      return same_letters(node, own) || same_letters(short_name(node), own) ||
             same_letters(node, short_name(own));
    });
  };
  if (!is_node_) is_node_ = prints_a_node({"uname", "-n"}) || prints_a_node({"crm_node", "--name"});
  if (!*is_node_) return fail(ErrorCode::not_found, "this machine is not a node of the CIB");
  return {};
}

Result<std::vector<std::vector<std::string>>> HostStorage::stack_of(const std::string& device) const {
  std::string path = device;
  if (!device.starts_with('/')) {
    if (device.starts_with('-') || device.find('=') == std::string::npos)
      return fail(ErrorCode::invalid_argument, "the device is neither a path nor a tag");
    HOLDFAST_TRY(const auto found, run({"findfs", device}));
    path = found.empty() ? "" : found.back().front();
  }
  if (!path.starts_with("/dev/")) return fail(ErrorCode::invalid_argument, "the device is not below /dev");
  HOLDFAST_TRY(auto rows, run({"lsblk", "--inverse", "--raw", "--paths", "--noheadings", "--output",
                               "NAME,TYPE,KNAME", path}));
  std::erase_if(rows, [](const auto& row) { return row.size() != 3 || !row[0].starts_with("/dev/"); });
  if (rows.empty()) return fail(ErrorCode::not_found, fmt::format("lsblk does not list '{}'", excerpt(path)));
  return rows;
}

Result<Layer> HostStorage::layer_of(const std::string& device, const std::vector<std::string>& nodes) {
  if (auto disk = disk_in_name(device)) return *disk;
  RETURN_IF_ERROR(check_is_node(nodes));
  HOLDFAST_TRY(const auto rows, stack_of(device));
  const std::string& path = rows[0][0];
  const std::string& type = rows[0][1];
  if (type == "lvm")
    return Layer{Layer::Kind::volume_group, pacemaker::volume_group_of_mapping(base_name(path))};
  if (type == "crypt") return Layer{Layer::Kind::luks, base_name(path)};
  if (type.starts_with("raid") || type == "linear") return Layer{Layer::Kind::array, rows[0][2]};
  const bool is_partition = type == "part" && rows.size() > 1;
  HOLDFAST_TRY(const std::string identity, disk::identify(is_partition ? rows[1][0] : path));
  const auto number = to_number<uint32_t>(path.substr(path.find_last_not_of("0123456789") + 1));
  return Layer{Layer::Kind::disk, identity, is_partition ? number.value_or(0) : 0};
}

Result<pacemaker::LayerContents> HostStorage::contents_of(const Layer& layer,
                                                          const std::vector<std::string>& nodes) {
  RETURN_IF_ERROR(check_is_node(nodes));
  pacemaker::LayerContents contents;
  if (layer.kind == Layer::Kind::luks) {
    HOLDFAST_TRY(const auto rows, stack_of("/dev/mapper/" + layer.name));
    if (rows.size() > 1) contents.devices = {rows[1][0]};
  } else if (layer.kind == Layer::Kind::volume_group) {
    // --readonly takes no locks. --foreign shows a volume group that has the system ID of another node.
    HOLDFAST_TRY(const auto rows, run({"vgs", "--readonly", "--foreign", "--shared", "--noheadings",
                                       "--options", "pv_name", "--", layer.name}));
    for (const auto& row : rows) {
      if (row[0] == "[unknown]")
        return fail(ErrorCode::not_found, "a disk of the volume group is missing on this node");
      if (row.size() == 1 && row[0].starts_with("/dev/")) contents.devices.push_back(row[0]);
    }
  } else {
    HOLDFAST_TRY(const auto rows, run({"mdadm", "--detail", "--export", layer.name}));
    pacemaker::Values details;
    for (const auto& row : rows)
      if (const size_t equals = row[0].find('='); equals != std::string::npos)
        details[row[0].substr(0, equals)] = row[0].substr(equals + 1);
    for (const auto& [name, value] : details)
      if (name.starts_with("MD_DEVICE_") && name.ends_with("_DEV")) contents.devices.push_back(value);
    contents.is_mirror =
        details["MD_LEVEL"] == "raid1" && details["MD_METADATA"] == "1.2" && details["MD_DEVICES"] == "2";
    if (contents.is_mirror && contents.devices.size() < 2)
      return fail(ErrorCode::not_found, "the array is degraded");
    contents.array_name = details["MD_NAME"].substr(details["MD_NAME"].find(':') + 1);
  }
  if (contents.devices.empty())
    return fail(ErrorCode::not_found,
                fmt::format("this node shows no device below '{}'", excerpt(layer.name)));
  return contents;
}

}  // namespace holdfast::cli
