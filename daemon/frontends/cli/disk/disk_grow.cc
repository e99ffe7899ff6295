// disk grow: a LUN was enlarged; what lies on it becomes as large, while it is online. Write gate and
// multipath are the resource's business (daemon/resources/physical-disk), which sees the new size by itself.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/process/process.h"
#include "base/time/clock.h"
#include "frontends/cli/common/actions.h"
#include "holdfast/named.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/block/partitions.h"
#include "model/properties/fields.h"
#include "ops/session/output.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

constexpr Duration rescan_limit = Duration::seconds(10);
// The resource looks at its disk every few seconds.
constexpr Duration follow_limit = Duration::seconds(40);
constexpr Duration grow_limit = Duration::seconds(3600);
constexpr Duration look_limit = Duration::seconds(10), table_limit = Duration::seconds(60);

bool depends_on(const api::ResourceStatus& resource, const std::string& other) {
  for (const auto& property : resource.properties())
    if (property.name() == "Dependencies") return is_in(other, property.list());
  return false;
}

Status run(const std::vector<std::string>& command) {
  HOLDFAST_TRY(const auto done, run_program(command, grow_limit));
  if (done.exit_code == 0) return {};
  return fail(ErrorCode::io, fmt::format("{} failed with status {}: {}", command.front(), done.exit_code,
                                         in_one_line(done.output)));
}

// Every path, then the device that is used, which follows them.
Result<uint64_t> enlarge(const std::string& identity, const std::string& device) {
  HOLDFAST_TRY(const auto disk, disk::find_paths(identity));
  uint64_t size = 0;
  for (size_t i = 0; i < disk.working; ++i) {
    RETURN_IF_ERROR(disk::rescan_size(disk.paths[i], rescan_limit));
    size = std::max(size, disk::bytes_of(disk.paths[i]));
  }
  const Instant until = uptime_now() + follow_limit;
  while (disk::bytes_of(device) < size) {
    if (uptime_now() >= until)
      return fail(ErrorCode::timeout,
                  fmt::format("{} has not grown to the new disk size of {} MiB", device, size >> 20), 0,
                  "Find the cause with: journalctl -u holdfastd");
    sleep_for(Duration::milliseconds(200));
  }
  return size;
}

// Where the volume group lies, as LVM has to be told: it changes none of which it does not see all.
std::string devices_of(const api::Status& status, const api::ResourceStatus& volume_group) {
  std::string out;
  const auto add = [&](const std::string& device) {
    if (!device.empty()) append_item(out, ",", device);
  };
  for (const auto& resource : status.resources()) {
    if (resource.type() != core::physical_disk::type_name || !depends_on(volume_group, resource.name()))
      continue;
    add(published(resource, "Device"));
    for (const auto& [number, part] : disk::read_partitions(published(resource, "Partitions"))) add(part);
  }
  return out;
}

// What lies on this device, which may be a partition of that disk: the command that enlarges it, and its
// name.
struct Content {
  std::vector<std::string> command;
  std::string name;
};
std::vector<Content> contents_of(const std::string& device, const api::ResourceStatus& disk,
                                 const api::Status& status) {
  std::vector<Content> out;
  const bool whole = published(disk, "Device") == device;
  for (const auto& resource : status.resources()) {
    if (resource.type() == core::volume_group::type_name && depends_on(resource, disk.name()) &&
        (whole || disk::describe_content(device, look_limit) == "LVM2_member"))
      out.push_back({{"pvresize", "--devices", devices_of(status, resource), device},
                     fmt::format("the space of volume group {}", published(resource, "VolumeGroup"))});
    if (resource.type() != core::filesystem::type_name || published(resource, "Device") != device) continue;
    const std::string point = published(resource, "MountPoint");
    const bool xfs = published(resource, "FileSystemType") == "xfs";
    out.push_back(
        {xfs ? std::vector<std::string>{"xfs_growfs", point} : std::vector<std::string>{"resize2fs", device},
         fmt::format("the file system on {}", point)});
  }
  return out;
}

struct Outcome {
  std::vector<std::string> grown;
  std::vector<std::string> not_grown;  // and why
};

Status enlarge_contents(const std::vector<Content>& contents, Outcome* outcome) {
  for (const auto& content : contents) {
    RETURN_IF_ERROR(run(content.command));
    outcome->grown.push_back(content.name);
  }
  return {};
}

// Of a disk with partitions those grow first that the cluster uses.
Result<Outcome> enlarge_all(const api::Status& status, const api::ResourceStatus& disk,
                            const std::string& device) {
  Outcome out;
  const auto partitions = disk::read_partitions(published(disk, "Partitions"));
  if (partitions.empty()) RETURN_IF_ERROR(enlarge_contents(contents_of(device, disk, status), &out));
  for (const auto& [number, part] : partitions) {
    const auto contents = contents_of(part, disk, status);
    if (contents.empty()) continue;
    const Status room = disk::grow_partition(device, number, part, table_limit);
    if (!room && room.error().code != ErrorCode::conflict) return fail(room.error());
    if (room) RETURN_IF_ERROR(enlarge_contents(contents, &out));
    if (!room)
      for (const auto& content : contents)
        out.not_grown.push_back(fmt::format("{} has not grown: {}", content.name, room.error().text()));
  }
  return out;
}

}  // namespace

int disk_grow(Context& context, const GrowOptions& o) {
  const auto refuse = [&](Error error) {
    error.message = fmt::format("Cannot grow '{}': {}", o.resource, error.message);
    return report(context, error);
  };
  auto client = connect(context, Whom::here);
  if (!client) return report_service(context, client.error());
  auto status = client->status(service_timeout);
  if (!status) return report_service(context, status.error());
  const auto* found = client::find_named(status->resources(), o.resource);
  if (!found || found->type() != core::physical_disk::type_name)
    return refuse({ErrorCode::not_found, 0, "no physical-disk resource has this name",
                   "List the resources with: holdfast resource list"});
  const auto* group = client::find_named(status->groups(), found->group());
  const std::string owner = group ? group->owner() : "";
  const std::string device = published(*found, "Device"), identity = published(*found, "Identity");
  if (found->state_text() != "Online" || !device.starts_with("/dev/"))
    return refuse({ErrorCode::busy, 0, "the resource is not online",
                   "Bring the resource online, and repeat the command"});
  if (owner != own_name(context, *status))
    return refuse({ErrorCode::busy, 0, fmt::format("the resource is online on {}", owner),
                   "Run the command on that node"});
  const auto size = enlarge(identity, device);
  if (!size) return refuse(size.error());
  const auto outcome = enlarge_all(*status, *found, device);
  if (!outcome) return refuse(outcome.error());
  const auto& [grown, not_grown] = *outcome;
  if (context.json) {
    print_json(
        context.out,
        Json{{"resource", o.resource}, {"size_bytes", *size}, {"grown", grown}, {"not_grown", not_grown}});
    return exit_ok;
  }
  context.out << fmt::format("'{}' has {} MiB\n", o.resource, (*size >> 20));
  for (const auto& what : grown) context.out << what << " has grown\n";
  for (const auto& what : not_grown) context.out << what << "\n";
  if (grown.empty() && not_grown.empty())
    context.out << "The disk has no file system or volume group that can grow automatically.\n";
  return exit_ok;
}

}  // namespace holdfast::cli
