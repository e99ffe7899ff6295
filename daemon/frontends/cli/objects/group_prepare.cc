// `holdfast group prepare`: from empty LUNs to mounted file systems.
#include <nlohmann/json.hpp>
#include <ostream>
#include "base/process/process.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "frontends/cli/common/actions.h"
#include "holdfast/named.h"
#include "iscsi/block/partitions.h"
#include "model/properties/fields.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

constexpr Duration probe_timeout = Duration::seconds(30), mkfs_timeout = Duration::seconds(3600);

std::string property_of(const api::ResourceStatus& resource, std::string_view name) {
  for (const auto& property : resource.properties())
    if (property.name() == name) return property.list().empty() ? property.value() : join(property.list());
  return {};
}

struct Volume {
  const api::ResourceStatus *disk, *filesystem;
};

// The file systems of a group that occupy a whole disk.
std::vector<Volume> volumes_of(const api::Status& status, const std::string& group) {
  std::vector<Volume> volumes;
  for (const auto& resource : status.resources()) {
    if (resource.group() != group || resource.type() != core::filesystem::type_name ||
        !property_of(resource, core::filesystem::Device).empty())
      continue;
    for (const auto& name : resource.dependencies()) {
      const auto* provider = client::find_named(status.resources(), name);
      if (provider == nullptr || provider->type() != core::physical_disk::type_name) continue;
      volumes.push_back({provider, &resource});
      break;
    }
  }
  return volumes;
}

Status send_command(const Context& context, client::Client& client, api::Command::Verb verb,
                    const std::string& object, const std::string& target = {}) {
  api::Command command;
  command.set_verb(verb);
  command.set_object(object);
  command.set_target(target);
  command.set_wait_ms(std::max<uint32_t>(context.wait_seconds, 60) * 1000);
  return client.command(command, service_timeout).map([](const auto&) {});
}

// A device name is valid only on the owner, and only while the disk stays online there.
Result<std::string> local_device(client::Client& client, const api::ResourceStatus& disk) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  const auto* group = client::find_named(status.groups(), disk.group());
  const auto* current = client::find_named(status.resources(), disk.name());
  if (group == nullptr || current == nullptr || group->owner() != status.node_name() ||
      !group->moving_to().empty() || !published(*current, "Device").starts_with("/dev/"))
    return fail(ErrorCode::busy, "disk '" + disk.name() + "' is not online as a block device of this node");
  return published(*current, "Device");
}

// Returns whether a file system was created.
Result<bool> format_if_empty(Context& context, client::Client& client, const Volume& volume) {
  HOLDFAST_TRY(const auto device, local_device(client, *volume.disk));
  const std::string identity = in_one_line(property_of(*volume.disk, core::physical_disk::Device));
  const std::string content = disk::describe_content(device, probe_timeout);
  if (content == "ext4" || content == "xfs") return false;
  if (!content.empty() || !disk::is_blank(device, probe_timeout))
    return fail(ErrorCode::foreign,
                fmt::format("disk {} contains {}", identity,
                            content.empty() ? "unknown or unreadable data" : content),
                0, "Choose an empty LUN");

  const std::string type =
      property_of(*volume.filesystem, core::filesystem::FileSystemType) == "xfs" ? "xfs" : "ext4";
  if (confirm(context, fmt::format("Create an {} file system on the empty disk {}?", type, identity)) !=
      exit_ok)
    return fail(ErrorCode::cancelled, "not confirmed");
  HOLDFAST_TRY(const auto device_now, local_device(client, *volume.disk));
  if (device_now != device || !disk::is_blank(device, probe_timeout))
    return fail(ErrorCode::conflict, "disk " + identity + " has changed since the question", 0,
                "Check that no other host uses the disk, and repeat the command");
  HOLDFAST_TRY(const auto outcome, run_program({"mkfs." + type, "-q", device}, mkfs_timeout));
  if (outcome.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("mkfs.{} failed: {}", type, in_one_line(outcome.output)));
  return true;
}

void print_next_steps(std::ostream& out, const api::Status& status, const std::string& group,
                      const std::string& mount_point) {
  std::string source, files;
  for (const auto& resource : status.resources()) {
    if (resource.group() != group) continue;
    if (source.empty()) source = property_of(resource, core::systemd_unit::DataDirectoryCommand);
    if (files.empty()) files = property_of(resource, core::systemd_unit::ConfigFiles);
  }
  out << "Next steps:\n  1. Stop and disable the service on every node.\n"
      << "  2. Copy its data on this node: cp -a DATA-DIRECTORY "
      << in_one_line(shell_word(mount_point + "/data")) << "\n";
  if (!source.empty()) out << "     This command shows the directory: " << in_one_line(source) << "\n";
  out << "  3. On every node, configure the service to use the copy"
      << (files.empty() ? "" : ", in " + in_one_line(files)) << ".\n"
      << fmt::format(
             "  4. Start the group: holdfast group online {0}\n  5. Check the other nodes: holdfast group "
             "drill {0}\n",
             in_one_line(group));
}

Status prepare_group(Context& context, client::Client& client, const std::string& name) {
  if (!context.environment.is_root()) return fail(ErrorCode::permission, "only root can create file systems");
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  const auto* group = client::find_named(status.groups(), name);
  if (group == nullptr)
    return fail(ErrorCode::not_found, "the group does not exist", 0, "List the groups: holdfast group list");
  const auto volumes = volumes_of(status, name);
  if (volumes.empty())
    return fail(ErrorCode::not_found, "the group has no file system that occupies a whole disk");
  const bool runs = std::ranges::any_of(status.resources(), [&](const auto& r) {
    return r.group() == name && r.state_text() != "Offline" && r.state_text() != "Failed";
  });
  if (runs && group->owner() != status.node_name())
    return fail(ErrorCode::busy, "the group runs on " + group->owner(), 0,
                "Run this command on " + group->owner());
  if (!runs) {  // the service must not start before it has its data
    RETURN_IF_ERROR(send_command(context, client, api::Command::GROUP_OFFLINE, name));
    RETURN_IF_ERROR(send_command(context, client, api::Command::GROUP_MOVE, name, status.node_name()));
  }
  Json prepared = Json::array();
  for (const Volume& volume : volumes) {
    RETURN_IF_ERROR(send_command(context, client, api::Command::RESOURCE_ONLINE, volume.disk->name()));
    HOLDFAST_TRY(const bool created, format_if_empty(context, client, volume));
    RETURN_IF_ERROR(send_command(context, client, api::Command::RESOURCE_ONLINE, volume.filesystem->name()));
    const std::string point = property_of(*volume.filesystem, core::filesystem::MountPoint);
    prepared.push_back(
        {{"resource", volume.filesystem->name()}, {"mount_point", point}, {"created", created}});
    if (!context.json)
      context.out << fmt::format("Mounted the {} file system on {}\n", created ? "new" : "existing",
                                 in_one_line(point));
  }
  if (context.json)
    print_json(context.out, Json{{"group", name}, {"filesystems", prepared}});
  else
    print_next_steps(context.out, status, name, prepared.front()["mount_point"]);
  return {};
}

}  // namespace

int group_prepare(Context& context, const ChangeOptions& options) {
  auto client = connect(context, Whom::here);
  if (!client) return report_service(context, client.error());
  Status done = prepare_group(context, *client, options.object);
  if (done) return exit_ok;
  if (done.error().code == ErrorCode::cancelled) return exit_failed;  // confirm() has printed the reason
  done.error().message = fmt::format("Cannot prepare group '{}': {}", options.object, done.error().message);
  return report_service(context, done.error());
}

}  // namespace holdfast::cli
