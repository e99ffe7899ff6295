// Verifies that a configured device is on the disks that its resource depends on. A name such as /dev/sdb1
// can lead to a different disk on each node.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "sdk/context.h"

namespace holdfast::storage {

struct ProvidedDevice {
  std::string node;     // the device to open: the disk's write gate or multipath device, where one exists
  std::string warning;  // may be empty
};

// Fails with `foreign` if any part of the device is on another disk. Returns `configured` unchanged if the
// resource depends on no disk.
Result<ProvidedDevice> provided_device(const sdk::Context& context, const std::string& configured);

// Returns the devices of the direct dependencies that stack one block device on others, such as md-mirror and
// luks. Such a type publishes its device as both "Device" and "StackedDevice".
std::vector<std::string> stacked_devices(const sdk::Context& context);

struct DiskOffset {
  std::string identity;
  uint64_t bytes = 0;
};

// Returns where the first sector of `device` is on the disks that the resource depends on: one entry for each
// copy. Returns nothing for a mapping that is not linear, such as a thin volume.
std::vector<DiskOffset> disk_offsets(const sdk::Context& context, const std::string& device);

struct Choice {
  std::string device;
  std::string record;  // to publish as "Chosen"; empty if there was nothing to choose
};

// For a resource that names no device and depends on a volume-group: returns the volume that it used before,
// or else the only volume. `property` is the property that would name a volume.
Result<Choice> choose_volume(const sdk::Context& context, const std::string& property);

// For review(): fails if the next start would choose another volume or partition than the last start.
Status check_same_choice(const sdk::Context& context, const Choice& next);

}  // namespace holdfast::storage
