#include "check/cluster/disk_argument.h"

#include <ostream>

#include "base/disk_identity.h"
#include "base/text/size.h"
#include "base/text/utf8.h"
#include "base/text/wwn.h"
#include "base/witness_name.h"
#include "check/cluster/disk_list.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

std::string unused_disks_text(const DiskList& list) {
  std::vector<std::string> unused;
  for (const auto& [identity, disk] : list.disks)
    if (disk.use == DiskUse::unused)
      unused.push_back(
          fmt::format("{} ({}, {})", identity, format_size(disk.size_bytes), disk.contents_text()));
  return unused.empty() ? "There are no unused disks" : "The unused disks are " + join(unused);
}

Result<DiskList> disks_of_all_nodes(Context& context) {
  HOLDFAST_TRY(auto list, list_disks(context));
  if (list.unchecked_nodes.empty()) return list;
  const auto& [node, reason] = *list.unchecked_nodes.begin();
  return fail(ErrorCode::busy, fmt::format("the disks of node {} are unknown ({})", node, reason));
}

}  // namespace

bool is_disk_suffix(const std::string& name) {
  if (!disk::is_wwn_suffix(name)) return false;
  const auto local = disk::identify(name);
  return !local && local.error().code == ErrorCode::not_found;
}

int expand_disk_suffix(Context& context, DiskAccess access, std::string* name) {
  if (!is_disk_suffix(*name)) return exit_ok;
  const auto list = disks_of_all_nodes(context);
  if (!list)
    return report(context, {list.error().code, 0,
                            fmt::format("Cannot use the suffix '{}': {}", *name, list.error().message),
                            "Specify the whole WWN. Show it with: holdfast disk list --local"});
  auto identity = disk::match_disk(*name, list->attached());
  if (!identity) {
    if (identity.error().code == ErrorCode::not_found)
      identity.error().message += ". " + unused_disks_text(*list);
    return report(context, identity.error());
  }
  if (access == DiskAccess::write && !disk::has_all_digits(*name, *identity)) {
    const ListedDisk& disk = list->disks.at(*identity);
    const std::string description =
        fmt::format("'{}' is disk {} ({}; use: {}; contents: {})", *name, *identity,
                    format_size(disk.size_bytes), disk.use_text(), disk.contents_text());
    if (context.yes || !context.interactive)
      return report(context,
                    {ErrorCode::invalid_argument, 0,
                     fmt::format("Cannot use a suffix {}: this command changes the disk",
                                 context.yes ? "with --yes" : "without a terminal"),
                     "Specify the whole WWN. " + description},
                    exit_usage);
    context.err << in_one_line(description) << "\n";
  }
  *name = *identity;
  return exit_ok;
}

std::multimap<std::string, DiskRole> disks_named_in(const std::vector<api::Command>& commands) {
  std::multimap<std::string, DiskRole> disks;
  const auto add = [&](const std::string& name, DiskRole role) {
    disks.emplace(disk::normalize_disk_name(name).value_or(name), role);
  };
  for (const auto& command : commands) {
    if (command.verb() == api::Command::QUORUM_REPLACE) add(command.target(), DiskRole::quorum);
    for (const auto& property : command.properties()) {
      if (property.name() == "Device" && !property.value().empty()) add(property.value(), DiskRole::data);
      if (property.name() == "Witnesses")
        for (const auto& witness : property.list()) add(witness, DiskRole::quorum);
    }
  }
  return disks;
}

void warn_of_absent_disks(Context& context, const std::vector<api::Command>& commands) {
  std::set<std::string> absent;
  for (const auto& [name, role] : disks_named_in(commands))
    if (const auto identity = disk::identify(name); identity && !disk::find_paths(*identity))
      absent.insert(*identity);
  if (absent.empty()) return;
  const auto list = list_disks(context);
  if (!list)
    return print_warning(
        context, fmt::format("This node does not see disk {}. {}", join(absent), list.error().text()));
  const auto attached = list->attached();
  std::erase_if(absent,
                [&](const auto& identity) { return disk::match_disk(identity, attached).has_value(); });
  if (absent.empty()) return;
  print_warning(context, fmt::format("No node{} sees disk {}. Check the WWN, or attach the disk. {}",
                                     list->unchecked_nodes.empty() ? "" : " that answered", join(absent),
                                     unused_disks_text(*list)));
}

Error with_disk_hint(Error error, const std::string& device) {
  if (!error.hint.empty()) return error;
  if (is_file_witness(device))
    error.hint = "Run on the machine of the witness: systemctl status holdfast-witness";
  else if (is_lun_url(device))
    error.hint =
        "Check the URL and the array's access list. List the targets with: iscsiadm -m discovery -t st -o "
        "nonpersistent -p PORTAL";
  else if (device.starts_with('/') && !device.starts_with("/dev/"))
    error.hint = "Check the path and its free space with: df -h PATH";
  else
    error.hint = "Check the name and the paths of the disk with: holdfast disk list --local";
  return error;
}

}  // namespace holdfast::ops
