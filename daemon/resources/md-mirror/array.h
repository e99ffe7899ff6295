// The operations on the kernel's side of one mirror. The simulation has its own implementation.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/process/process.h"
#include "iscsi/block/md_array.h"
#include "kmod/user/mirror_gate.h"
#include "resources/md-mirror/halves.h"

namespace holdfast::mirror {

// How long the mirror gate holds a completion before it fails.
inline constexpr Duration hold_timeout = Duration::seconds(60);

// The limits of one operation.
struct Limits {
  Duration timeout;
  KeepWaiting keep_waiting;
};

struct ArrayState {
  std::vector<disk::ArrayMember> members;
  bool is_broken = false;     // MD or the mirror gate fails all writes.
  bool is_resyncing = false;  // after a crash
  bool has_write_mostly = false;
  int copied_percent = 0;  // of a copy or resync
};

// Devices are paths such as "/dev/dm-3". Only stop() may run beside another call.
class Array {
 public:
  virtual ~Array() = default;

  // Returns nothing if the disk has no superblock, and an error if the disk cannot be read.
  virtual Result<std::optional<Superblock>> examine(const std::string& device, const Limits& limits) = 0;
  virtual bool is_blank(const std::string& device, const Limits& limits) = 0;
  // Returns nothing if the device does not count its errors.
  virtual std::optional<gates::Errors> errors(const std::string& device) = 0;
  // The names of the storage system that serves a disk or the quorum. Empty if they are unknown.
  virtual std::set<std::string> storage_system(const std::string& disk) = 0;
  // The identities of the disks below the assembled array with this UUID, as far as they are known.
  virtual std::vector<std::string> disks_of(const std::string& uuid) = 0;
  // Stops the array with this UUID and its mirror gate, if they exist. `by_force` fails held writes first.
  virtual Status stop(const std::string& uuid, bool by_force, const Limits& limits) = 0;
  // Returns the device of the array. The remaining functions concern this array.
  virtual Result<std::string> assemble(const std::vector<Half>& halves, const Limits& limits) = 0;

  // Returns nothing if the array is no longer assembled.
  virtual std::optional<ArrayState> state() = 0;
  virtual Status remove(const std::string& device, bool is_faulty, const Limits& limits) = 0;
  virtual Status add(const std::string& device, bool copies_all, const Limits& limits) = 0;
  // Returns the device of the mirror gate, or an empty string if the array has partitions.
  virtual Result<std::string> make_gate() = 0;
  virtual Status watch(const gates::Watch& watch) = 0;
  // Returns true if the gate has followed an enlarged array, and then needs its watch again.
  virtual Result<bool> grow_gate() = 0;
  virtual Status close_gate() = 0;
};

}  // namespace holdfast::mirror
