// LVM's own commands, told exactly which disks there are: it looks at no others, whatever its configuration
// says.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"

namespace holdfast::volumes {

struct LogicalVolume {
  std::string id, name;
  bool holds_data = true;  // false for snapshots, pools and volumes that are not activated
};

struct VolumeGroup {
  std::string id;  // plain
  int disks_missing = 0;
  std::string system_id;  // of the only machine that may use it; usually empty
  std::string lock_type;  // of groups that several machines use at the same time; usually empty
  bool activated_at_boot = false;
  std::vector<LogicalVolume> volumes;  // without internal ones
};

class Lvm {
 public:
  // `limit`: of each command.
  Lvm(std::vector<std::string> disks, Duration limit, KeepWaiting keep_waiting)
      : disks_(std::move(disks)), limit_(limit), go_on_(std::move(keep_waiting)) {}
  // `command`: "vgchange" and its arguments. The error has LVM's own words.
  Result<std::string> run(std::vector<std::string> command) const;
  // not_found: it is not on these disks.
  Result<VolumeGroup> read(const std::string& group) const;

 private:
  std::vector<std::string> disks_;
  Duration limit_;
  KeepWaiting go_on_;
};

// What LVM may call a group. It must not be taken for an option or a path.
bool is_group_name(const std::string& name);

// The report that read() asks for.
Result<VolumeGroup> parse_report(const std::string& report);

// LVM's output without warnings, as one line.
std::string said(const std::string& output);

}  // namespace holdfast::volumes
