#include "check/disks/attached_disks.h"

#include "base/io/read_file.h"
#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/disk_size.h"
#include "iscsi/probe/probe.h"
#include "iscsi/transports/helper_process.h"

namespace holdfast::disk {
namespace {

constexpr Duration command_timeout = Duration::seconds(5);
constexpr Duration listing_timeout = Duration::seconds(30);

// Returns an empty string for a disk without data, reservation or registration.
Result<std::string> contents_on_path(const std::string& path) {
  HOLDFAST_TRY(const auto attachment, scsi::Attachment::parse(path));
  const auto lun = scsi::make_helper_lun(attachment);
  RETURN_IF_ERROR(lun->open(command_timeout));
  HOLDFAST_TRY(const auto capabilities, lun->capabilities(command_timeout));
  HOLDFAST_TRY(const auto contents, scsi::read_contents(*lun, command_timeout));
  std::vector<std::string> found;
  for (const auto& content : contents) found.push_back(content.text());
  if (!capabilities.persistent_reservations) {
    found.emplace_back("no support for persistent reservations");
    return join(found);
  }
  HOLDFAST_TRY(const auto registered, lun->read_keys(command_timeout));
  HOLDFAST_TRY(const auto reservation, lun->read_reservation(command_timeout));
  if (reservation.held())
    found.push_back("reserved with key " + to_string(reservation.key));
  else if (!registered.keys.empty())
    found.push_back("registered with key " + to_string(registered.keys.front()));
  return join(found);
}

Status read_disk(api::AttachedDisk* disk, Instant deadline) {
  HOLDFAST_TRY(const Device device, find_paths(disk->identity()));
  if (device.working == 0) return fail(ErrorCode::unreachable, "no path to the disk works");
  disk->set_used_by_host(in_use(device));
  if (disk->used_by_host()) return {};
  Result<std::string> contents = fail(ErrorCode::timeout, "the search timed out before it reached this disk");
  for (size_t i = 0; i < device.working && !contents && uptime_now() < deadline; ++i)
    contents = contents_on_path(device.paths[i]);
  if (!contents) return fail(contents.error());
  disk->set_empty(contents->empty());
  disk->set_contents(to_utf8(*contents));
  return {};
}

}  // namespace

AttachedDisks attached_disks() {
  std::set<std::string> identities;
  for (const auto& name : names_in("/sys/block"))
    if (is_whole_disk("/sys", name)) identities.insert(identity_of("/sys", name));
  AttachedDisks disks;
  for (const auto& identity : identities) {
    const auto device = find_paths(identity);
    if (!device) continue;  // The disk has no identity, or was just detached.
    api::AttachedDisk& disk = *disks.Add();
    disk.set_identity(to_utf8(identity));
    disk.set_device(device->node());
    disk.set_size_bytes(bytes_of(device->node()));
    const PathCount paths = count_paths(*device);
    disk.set_paths(static_cast<uint32_t>(paths.all));
    disk.set_working_paths(static_cast<uint32_t>(paths.working));
    const std::string directory = block_folder(device->paths.front()) + "/device/";
    disk.set_model(to_utf8(trim(attribute(directory + "vendor") + " " + attribute(directory + "model"))));
    disk.set_used_by_host(!find_device(identity));
  }
  return disks;
}

void read_unused_disks(AttachedDisks* disks) {
  const Instant deadline = uptime_now() + listing_timeout;
  for (auto& disk : *disks) {
    if (disk.quorum() || !disk.resource().empty() || disk.used_by_host()) continue;
    if (const Status read = read_disk(&disk, deadline); !read) disk.set_error(to_utf8(read.error().text()));
  }
}

}  // namespace holdfast::disk
