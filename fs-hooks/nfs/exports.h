// File systems that the kernel's NFS server keeps busy: exports that clients use, and what they have open.
#pragma once

#include <sys/types.h>

#include <vector>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"
#include "fs-hooks/nfs/etab.h"

namespace holdfast::fs {

// What the server holds now, not what /etc/exports says.
std::vector<Export> find_exports(dev_t device);

// Takes the export back, and with the last export of a file system also the locks and open files there.
// Clients see a stale file handle until it is exported again, here or elsewhere. An NFSv4 client
// with a lock there is expired as a whole, and before Linux 6.9 also a client with an open file. That client
// reopens its files on other exports, but loses its locks there.
Status end_export(const Export& exported, dev_t device, Duration limit, const KeepWaiting& keep_waiting);

// For a dismount: drops the locks and open files of the remaining exports on the device. Returns false if
// the device has no export.
bool release_nfs_locks(dev_t device);

// Returns the cleanup note for a directory that is about to be exported: its device and its present clients.
std::string export_note(const std::string& path, dev_t device);
// Calls end_export() for each export that Holdfast has made since export_note() returned `note`.
Status end_exports_of(const std::string& path, const std::string& note, Duration limit);

// What this node exported before it lost its power, and would give to its clients of then.
Status end_exports_of_earlier_boots(Duration limit);

// For a dismount: frees the expired cache entries of the NFS server that keep the device busy. This can take
// a few seconds. Returns false if there are none.
Result<bool> drop_expired_exports(dev_t device, Duration limit, const KeepWaiting& keep_waiting);

}  // namespace holdfast::fs
