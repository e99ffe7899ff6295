// dm-multipath, for a disk that this node owns: a path by which it may not write yet must not be in the map,
// and what waits for a path of a lost disk has to end.
#pragma once

#include <string>

#include "base/error.h"
#include "base/time/time.h"
#include "iscsi/block/disk.h"

namespace holdfast::disk {

// A start that waits for a map gives up this long after the newest path has appeared.
constexpr Duration multipath_map_within = Duration::seconds(60);

// True if the disk has just been attached, and multipathd will probably still create its map. `root` is
// empty, or a copy of / in tests.
bool awaits_multipath(const Device& device, const std::string& root = "");

// Returns the shell word by which multipath(8) finds a disk: its WWID if known, and otherwise `path`.
std::string multipath_argument(const std::string& identity, const std::string& path);

// Returns a warning with its remedy if the disk has several paths but no map, and otherwise an empty string.
std::string missing_map_warning(const Device& device);

// `device`: "/dev/dm-2".
bool is_path_of(const std::string& device, const std::string& path);
// `path`: "/dev/sdb". multipathd does it; an error has its words.
Status leave_out_path(const std::string& path, Duration limit);
Status take_in_path(const std::string& path, Duration limit);
// `device`: "/dev/dm-2". Its paths have grown already.
Status enlarge_multipath(const std::string& device, Duration limit);
// multipathd loads a read-only table when it adds a read-only path, and keeps that table when the path
// becomes writable. False if all paths are read-only, as for a LUN that the array protects.
bool has_read_only_map(const Device& device);
// Makes multipathd reload such a map, and waits for the result. Call it after set_read_only(). The error is
// `timeout` if udev or multipathd is still busy.
Status make_map_writable(const Device& device, Duration limit);

// Requests that find no working path fail from now on instead of waiting for one: whoever uses a lost disk
// can end only so. Until a path works again, or nobody uses the disk any more; multipathd, which sets its own
// policy again and again, then has its way.
void stop_queueing(const Device& device);

}  // namespace holdfast::disk
