// MD's RAID 1 with a bitmap, the gates around it and a file system that writes to it, with block contents.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "resources/md-mirror/array.h"
#include "simulation/target.h"
#include "simulation/write_gate.h"

namespace holdfast::sim {

class Machine;

// The contents of a block. A later write has a higher value, also across mounts.
using BlockValue = std::pair<uint64_t, uint64_t>;
using Blocks = std::array<BlockValue, 6>;

// What a disk stores as a half.
struct HalfImage {
  Blocks blocks{};
  std::optional<mirror::Superblock> superblock;
  std::set<size_t> bitmap, bad_blocks;
  // Each of these fails one request.
  bool fails_read = false, fails_write = false, fails_flush = false;
};

// The disks of all machines, and the check that every acknowledged write is read back.
struct MirrorDisks {
  std::map<const Target*, HalfImage> images;
  Blocks acknowledged{};
  uint64_t mounts = 0, writes = 0;
  uint64_t first_valid_mount = 0;  // The writes of earlier mounts were given up.
  bool may_lose = false;           // The next mount may find outdated data.
  std::function<void(const std::string&)> on_violation;
  std::function<void(int node)> on_acknowledged;

  // As `group prepare` does.
  void format(const Target& first, const Target& second);
};

// The state of one machine's kernel. It ends with the machine's power.
class MdKernel : public std::enable_shared_from_this<MdKernel> {
 public:
  MdKernel(Scheduler& time, Machine& machine, MirrorDisks& disks)
      : time_(time), machine_(machine), disks_(disks) {}

  // For physical-disk. Returns the device. Without `grant`, the device is the disk itself.
  std::string open_half(Target& target, std::shared_ptr<Grant> grant);
  void close_half(const std::string& device);
  // For filesystem.
  Status mount();
  void unmount();
  bool has_failed_mount() const { return mount_ && mount_->has_failed; }
  void stop_array();
  bool is_guarding() const {
    return array_ && array_->gate && !array_->gate->watch.value_or(gates::Watch()).empty();
  }
  // For md-mirror. The result keeps the kernel's state alive.
  std::unique_ptr<mirror::Array> operations();

 private:
  class Operations;
  struct Half {
    Target* target = nullptr;
    std::shared_ptr<Grant> grant;
    bool is_closed = false;
    gates::Errors errors;
    Instant silent_since;
    Instant refuses_until;  // after a failed flush
  };
  struct Member {
    std::string device;
    int slot = 0;
    bool in_sync = true, faulty = false;
  };
  struct MirrorGate {
    std::optional<gates::Watch> watch;
    bool is_closed = false;
    Instant held_since;
  };
  struct Array {
    std::vector<Member> members;
    uint64_t events = 0;
    std::set<size_t> bitmap;
    std::set<size_t> to_copy;  // by a copy or a resync
    bool is_clean = true, is_resyncing = false, is_broken = false, has_changed = false;
    std::optional<MirrorGate> gate;
  };
  struct Write {
    size_t block = 0;
    BlockValue value;
    std::vector<std::string> remaining;  // devices
    bool has_succeeded = false;
  };
  struct Mount {
    uint64_t number = 0;
    Blocks seen{};  // Later writes depend on these contents.
    std::optional<Write> write;
    bool has_failed = false;
  };

  HalfImage& image(const std::string& device) { return disks_.images[halves_.at(device).target]; }
  bool must_wait(const std::string& device);
  bool request(const std::string& device, uint64_t gates::Errors::*kind);
  void drop(Member& member);
  void write_superblocks();
  void tick(uint64_t array_number);
  void begin_write();
  void write_to_half(Write& write);
  void complete_write();
  void copy_block();
  bool holds_completions();

  Scheduler& time_;
  Machine& machine_;
  MirrorDisks& disks_;
  std::map<std::string, Half> halves_;  // by device
  std::optional<Array> array_;
  std::optional<Mount> mount_;
  uint64_t arrays_ = 0;
};

}  // namespace holdfast::sim
