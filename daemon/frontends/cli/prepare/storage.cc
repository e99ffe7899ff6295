// `holdfast group prepare`: from empty LUNs to mounted file systems.
#include <sys/stat.h>
#include <nlohmann/json.hpp>
#include <ostream>
#include <set>
#include "base/process/process.h"
#include "base/stable_id.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "frontends/cli/prepare/prepare.h"
#include "holdfast/named.h"
#include "iscsi/block/partitions.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli::prepare {
namespace {

constexpr Duration probe_timeout = Duration::seconds(30), mkfs_timeout = Duration::seconds(3600);

using Resource = api::ResourceStatus;

// A resource whose content this command can create, and the resources that it occupies.
struct Layer {
  const Resource* resource;
  std::vector<const Resource*> lower;
};

// Returns the mirrors, LUKS volumes and file systems of a group that occupy whole devices, lowest first.
std::vector<Layer> layers_of(const api::Status& status, const std::string& group) {
  std::vector<Layer> layers;
  for (const std::string_view type :
       {core::md_mirror::type_name, core::luks::type_name, core::filesystem::type_name})
    for (const auto& resource : status.resources()) {
      if (resource.group() != group || resource.type() != type || !property_of(resource, "Device").empty())
        continue;
      std::vector<const Resource*> disks, stacked;
      bool has_volume_group = false;
      for (const auto& name : core::failover::providers_named(
               {resource.dependencies().begin(), resource.dependencies().end()})) {
        const auto* provider = client::find_named(status.resources(), name);
        const std::string kind = provider == nullptr ? "" : provider->type();
        if (kind == core::physical_disk::type_name) disks.push_back(provider);
        if (kind == core::md_mirror::type_name || kind == core::luks::type_name) stacked.push_back(provider);
        has_volume_group = has_volume_group || kind == core::volume_group::type_name;
      }
      auto lower = stacked.empty() ? disks : stacked;  // as the plug-ins choose
      const size_t needed = type == core::md_mirror::type_name ? 2 : 1;
      if (has_volume_group || lower.size() < needed) continue;
      lower.resize(needed);
      layers.push_back({&resource, std::move(lower)});
    }
  return layers;
}

// Returns the file systems of a group that have a Device. This command mounts them, but never creates them.
std::vector<Layer> named_filesystems_of(const api::Status& status, const std::string& group) {
  std::vector<Layer> layers;
  for (const auto& resource : status.resources())
    if (resource.group() == group && resource.type() == core::filesystem::type_name &&
        !property_of(resource, core::filesystem::Device).empty())
      layers.push_back({&resource, {}});
  return layers;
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

Result<std::vector<std::string>> local_devices(client::Client& client, const Layer& layer) {
  std::vector<std::string> devices;
  for (const Resource* lower : layer.lower) {
    HOLDFAST_TRY(auto device, local_device(client, *lower));
    devices.push_back(std::move(device));
  }
  return devices;
}

std::string description_of(const Resource& lower) {
  return lower.type() == core::physical_disk::type_name
             ? "disk " + in_one_line(property_of(lower, core::physical_disk::Device))
             : fmt::format("device of '{}'", in_one_line(lower.name()));
}

struct Recipe {
  std::string name;                     // "an ext4 file system"
  std::vector<std::string> signatures;  // The contents that show that it exists.
  std::vector<std::vector<std::string>> commands;
};

Recipe recipe_for(const Resource& resource, const std::vector<std::string>& devices) {
  if (resource.type() == core::md_mirror::type_name) {
    const std::string name = property_of(resource, core::md_mirror::ArrayName),
                      array = "/dev/md/holdfast-new-" + stable_id(name).substr(0, 8);
    return {"a mirror",
            {"linux_raid_member"},
            {{"mdadm", "--create", array, "--run", "--level=1", "--raid-devices=2", "--metadata=1.2",
              "--bitmap=internal", "--homehost=holdfast", "--name=" + name, devices[0], devices[1]},
             {"udevadm", "settle"},
             {"mdadm", "--stop", array}}};
  }
  // A random key needs no slow derivation, which would delay every failover.
  if (resource.type() == core::luks::type_name)
    return {"a LUKS volume",
            {"crypto_LUKS"},
            {{"cryptsetup", "luksFormat", "--batch-mode", "--type=luks2", "--pbkdf=pbkdf2",
              "--pbkdf-force-iterations=1000", "--key-file=" + property_of(resource, core::luks::KeyFile),
              devices[0]}}};
  const std::string type = property_of(resource, core::filesystem::FileSystemType) == "xfs" ? "xfs" : "ext4";
  return {fmt::format("an {} file system", type), {"ext4", "xfs"}, {{"mkfs." + type, "-q", devices[0]}}};
}

Status check_new_key(const std::string& path) {
  constexpr off_t bytes_min = 32;
  struct stat file {};
  if (stat(path.c_str(), &file) == 0 && file.st_size >= bytes_min && file.st_uid == 0 &&
      (file.st_mode & (S_IRWXG | S_IRWXO)) == 0)
    return {};
  return fail(
      ErrorCode::invalid_argument,
      fmt::format("the key file {} must have at least {} random bytes, and only root may have access to it",
                  path, bytes_min),
      0,
      fmt::format("Create a new key with: (umask 077; set -C; head -c 64 /dev/urandom >{})",
                  shell_word(path)));
}

// Returns whether the layer was created. The device of a resource in `created` counts as empty, because a new
// LUKS volume reads as random data.
Result<bool> create_if_empty(Context& context, client::Client& client, const Layer& layer,
                             const std::set<const Resource*>& created) {
  if (layer.lower.empty()) return false;
  HOLDFAST_TRY(const auto devices, local_devices(client, layer));
  const Recipe recipe = recipe_for(*layer.resource, devices);
  std::vector<std::string> contents, places;
  for (size_t i = 0; i < devices.size(); ++i) {
    contents.push_back(disk::describe_content(devices[i], probe_timeout));
    places.push_back(description_of(*layer.lower[i]));
    if (is_in(contents.back(), recipe.signatures)) return false;
  }
  const auto is_empty = [&](size_t i) {
    return contents[i].empty() &&
           (created.contains(layer.lower[i]) || disk::is_blank(devices[i], probe_timeout));
  };
  for (size_t i = 0; i < devices.size(); ++i)
    if (!is_empty(i))
      return fail(ErrorCode::foreign,
                  fmt::format("{} contains {}", places[i],
                              contents[i].empty() ? "unknown or unreadable data" : contents[i]),
                  0,
                  layer.lower[i]->type() == core::luks::type_name
                      ? fmt::format("If the volume is new, run: mkfs.ext4 {}", shell_word(devices[i]))
                      : "Choose an empty LUN");
  if (layer.resource->type() == core::luks::type_name)
    RETURN_IF_ERROR(check_new_key(property_of(*layer.resource, core::luks::KeyFile)));

  if (confirm(context, fmt::format("This creates {} on the empty {}", recipe.name, join(places, " and "))) !=
      exit_ok)
    return fail(ErrorCode::cancelled, "not confirmed");
  HOLDFAST_TRY(const auto devices_now, local_devices(client, layer));
  for (size_t i = 0; i < devices.size(); ++i) {
    contents[i] = disk::describe_content(devices[i], probe_timeout);
    if (devices_now != devices || !is_empty(i))
      return fail(ErrorCode::conflict, places[i] + " has changed since the question", 0,
                  "Check that no other host uses the disk, and repeat the command");
  }
  for (const auto& command : recipe.commands) {
    HOLDFAST_TRY(const auto outcome, run_program(command, mkfs_timeout));
    if (outcome.exit_code != 0)
      return fail(ErrorCode::io, fmt::format("{} failed: {}", command.front(), in_one_line(outcome.output)));
  }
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

Status prepare_storage(Context& context, client::Client& client, const std::string& name) {
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  HOLDFAST_TRY(const Json prepared, mount_storage(context, client, name));
  if (context.json)
    print_json(context.out, Json{{"group", name}, {"filesystems", prepared}});
  else if (!prepared.empty())
    print_next_steps(context.out, status, name, prepared.front()["mount_point"]);
  return {};
}

}  // namespace

std::string property_of(const api::ResourceStatus& resource, std::string_view name) {
  for (const auto& property : resource.properties())
    if (property.name() == name) return property.list().empty() ? property.value() : join(property.list());
  return {};
}

Status send_command(const Context& context, client::Client& client, api::Command::Verb verb,
                    const std::string& object, const std::string& target) {
  api::Command command;
  command.set_verb(verb);
  command.set_object(object);
  command.set_target(target);
  command.set_wait_ms(std::max<uint32_t>(context.wait_seconds, 60) * 1000);
  return client.command(command, service_timeout).transform([](const auto&) {});
}

Result<Json> mount_storage(Context& context, client::Client& client, const std::string& name) {
  if (!context.environment.is_root()) return fail(ErrorCode::permission, "only root can create file systems");
  HOLDFAST_TRY(const auto status, client.status(service_timeout));
  const auto* group = client::find_named(status.groups(), name);
  if (group == nullptr)
    return fail(ErrorCode::not_found, "the group does not exist", 0, "List the groups: holdfast group list");
  auto layers = layers_of(status, name);
  if (layers.empty()) layers = named_filesystems_of(status, name);
  if (layers.empty())
    return fail(ErrorCode::not_found,
                "the group has no file system that occupies a whole disk, and no mirror or LUKS volume");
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
  std::set<const Resource*> new_layers;
  for (const Layer& layer : layers) {
    const Resource& resource = *layer.resource;
    for (const Resource* lower : layer.lower)
      RETURN_IF_ERROR(send_command(context, client, api::Command::RESOURCE_ONLINE, lower->name()));
    HOLDFAST_TRY(const bool created, create_if_empty(context, client, layer, new_layers));
    if (created) new_layers.insert(&resource);
    RETURN_IF_ERROR(send_command(context, client, api::Command::RESOURCE_ONLINE, resource.name()));
    if (resource.type() != core::filesystem::type_name) {
      if (!context.json)
        context.out << fmt::format("Started the {} {} '{}'\n", created ? "new" : "existing", resource.type(),
                                   in_one_line(resource.name()));
      continue;
    }
    const std::string point = property_of(resource, core::filesystem::MountPoint);
    prepared.push_back({{"resource", resource.name()}, {"mount_point", point}, {"created", created}});
    if (!context.json)
      context.out << fmt::format("Mounted the {} file system on {}\n", created ? "new" : "existing",
                                 in_one_line(point));
  }
  return prepared;
}

int run(Context& context, const Options& options) {
  const bool has_action = options.move_data || options.undo;
  if (!has_action && (options.dry_run || !options.ssh.empty()))
    return report(
        context,
        {ErrorCode::invalid_argument, 0, "Cannot use --dry-run or --ssh without --move-data or --undo", ""},
        exit_usage);
  auto client = connect(context, Whom::here);
  if (!client) return report_service(context, client.error());
  Status done =
      has_action ? move_data(context, *client, options) : prepare_storage(context, *client, options.group);
  if (done) return exit_ok;
  if (done.error().code == ErrorCode::cancelled) return exit_failed;  // confirm() has printed the reason
  done.error().message = fmt::format("Cannot prepare group '{}': {}", options.group, done.error().message);
  return report_service(context, done.error());
}

}  // namespace holdfast::cli::prepare
