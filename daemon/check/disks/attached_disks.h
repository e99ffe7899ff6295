// Lists the disks that the kernel of this host has attached.
#pragma once

#include "proto/api.pb.h"

namespace holdfast::disk {

using AttachedDisks = google::protobuf::RepeatedPtrField<api::AttachedDisk>;

// Reads only /sys.
AttachedDisks attached_disks();
// Fills in the use by this host and the contents. Needs root, and starts no read after 30 s. It sends no
// command to a disk in use, because that could consume the unit attention that the writer needs.
void read_unused_disks(AttachedDisks* disks);

}  // namespace holdfast::disk
