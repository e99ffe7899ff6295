#include "simulation/md_kernel.h"

#include <algorithm>
#include <utility>

#include "base/time/clock.h"
#include "simulation/machine.h"

namespace holdfast::sim {
namespace {

// The initiator queues requests for this time before it fails them.
constexpr Duration path_timeout = Duration::seconds(3);
constexpr const char* array_uuid = "1:2:3:4";

}  // namespace

void MirrorDisks::format(const Target& first, const Target& second) {
  for (const Target* target : {&first, &second})
    images[target].superblock = {.uuid = array_uuid,
                                 .name = "m",
                                 .supported = true,
                                 .complete = true,
                                 .clean = true,
                                 .slot = target == &first ? 0 : 1};
}

std::string MdKernel::open_half(Target& target, std::shared_ptr<Grant> grant) {
  // As physical-disk: stop an array on the disk, and disconnect the earlier gates.
  if (array_ && std::ranges::any_of(array_->members, [&](const Member& member) {
        return !member.faulty && halves_.at(member.device).target == &target;
      }))
    stop_array();
  for (const auto& [device, half] : halves_)
    if (half.target == &target) close_half(device);
  const std::string device =
      grant ? fmt::format("/dev/dm-{}", halves_.size()) : "/dev/sd" + target.lun.name();
  if (grant) grant->has_gate = true;
  halves_[device] = {.target = &target, .grant = std::move(grant)};
  return device;
}

void MdKernel::close_half(const std::string& device) {
  halves_.at(device).is_closed = true;
}

bool MdKernel::must_wait(const std::string& device) {
  Half& half = halves_.at(device);
  if (half.is_closed) return false;
  if (const auto state = half.grant ? gate_state(*half.grant, machine_.kernel_clock()) : GateState::open;
      state != GateState::open)
    return state == GateState::held;
  if (half.target->reaches(machine_.id, 0)) {
    half.silent_since = {};
    return false;
  }
  if (half.silent_since.is_never()) half.silent_since = time_.now();
  return time_.now() < half.silent_since + path_timeout;
}

// Returns true if the request succeeds. Only the holder of the reservation may write.
bool MdKernel::request(const std::string& device, uint64_t gates::Errors::*kind) {
  Half& half = halves_.at(device);
  const bool is_read = kind == &gates::Errors::reads;
  const bool succeeds =
      !half.is_closed &&
      !(half.grant && gate_state(*half.grant, machine_.kernel_clock()) == GateState::closed) &&
      half.target->reaches(machine_.id, 0) &&
      (is_read || (time_.now() >= half.refuses_until &&
                   half.target->lun.holder_key().node().value == static_cast<uint64_t>(machine_.id)));
  if (!succeeds) ++(half.errors.*kind);
  return succeeds;
}

// MD never drops the last half that is in sync.
void MdKernel::drop(Member& member) {
  if (member.in_sync && std::ranges::count(array_->members, true, &Member::in_sync) == 1) {
    array_->is_broken = true;
    return;
  }
  member = {member.device, member.slot, false, true};
  array_->to_copy.clear();
  array_->is_resyncing = false;
  array_->has_changed = true;
}

void MdKernel::write_superblocks() {
  Array& array = *array_;
  do {
    if (std::exchange(array.has_changed, false)) array.events += 2;
    for (Member& member : array.members) {
      if (member.faulty) continue;
      if (!request(member.device, &gates::Errors::writes)) {
        drop(member);
        continue;
      }
      HalfImage& half = image(member.device);
      half.bitmap = array.bitmap;
      half.superblock = {.uuid = array_uuid,
                         .name = "m",
                         .events = array.events,
                         .supported = true,
                         .complete = member.in_sync,
                         .alone = std::ranges::count(array.members, false, &Member::faulty) == 1,
                         .bad_blocks = !half.bad_blocks.empty(),
                         .clean = array.is_clean && !array.is_resyncing,
                         .slot = member.slot};
    }
  } while (array.has_changed && !array.is_broken);
}

// Each tick makes one step, so that a fault can come between any two steps.
void MdKernel::tick(uint64_t array_number) {
  if (!array_ || array_number != arrays_) return;
  time_.after(Duration::milliseconds(20 + static_cast<int64_t>(machine_.random.below(160))),
              [weak = weak_from_this(), array_number] {
                if (const auto self = weak.lock()) self->tick(array_number);
              });
  Array& array = *array_;
  if (machine_.paused() || machine_.md.get() != this ||
      std::ranges::any_of(array.members,
                          [&](const Member& one) { return !one.faulty && must_wait(one.device); }))
    return;
  if (array.has_changed && !array.is_broken) return write_superblocks();
  if (mount_ && mount_->write)
    return mount_->write->remaining.empty() ? complete_write() : write_to_half(*mount_->write);
  const bool is_copying = array.is_resyncing || std::ranges::any_of(array.members, [](const Member& member) {
                            return !member.in_sync && !member.faulty;
                          });
  if (is_copying && !array.is_broken && machine_.random.chance(30)) return copy_block();
  if (mount_ && !mount_->has_failed && machine_.random.chance(60)) return begin_write();
  if (array.is_clean || array.is_broken) return;
  array.is_clean = true;
  if (!is_copying && std::ranges::count(array.members, true, &Member::in_sync) == 2) array.bitmap.clear();
  write_superblocks();
}

void MdKernel::begin_write() {
  Write write{.block = machine_.random.below(std::tuple_size_v<Blocks>),
              .value = {mount_->number, ++disks_.writes}};
  array_->bitmap.insert(write.block);
  array_->is_clean = false;
  if (!array_->is_broken) write_superblocks();
  for (const Member& member : array_->members)
    if (!member.faulty && !array_->is_broken) write.remaining.push_back(member.device);
  if (machine_.random.chance(50)) std::ranges::reverse(write.remaining);
  mount_->write = std::move(write);
}

// Writes a block, and flushes it.
void MdKernel::write_to_half(Write& write) {
  const std::string device = write.remaining.back();
  write.remaining.pop_back();
  const auto member = std::ranges::find(array_->members, device, &Member::device);
  if (member == array_->members.end() || member->faulty) return;
  if (!request(device, &gates::Errors::writes)) return drop(*member);
  HalfImage& half = image(device);
  gates::Errors& errors = halves_.at(device).errors;
  if (std::exchange(half.fails_read, false)) ++errors.reads;  // MD repairs the block.
  if (std::exchange(half.fails_write, false)) {
    ++errors.writes;
    half.bad_blocks.insert(write.block);
    array_->has_changed = true;
    return;
  }
  // MD ignores a failed flush. Only the mirror gate can notice that the disk has lost the write.
  if (is_guarding() && std::exchange(half.fails_flush, false)) {
    ++errors.flushes;
    if (array_->gate->watch->contains(device))
      halves_.at(device).refuses_until = time_.now() + Duration::seconds(5);
  } else {
    half.blocks.at(write.block) = write.value;
    half.bad_blocks.erase(write.block);
  }
  write.has_succeeded = write.has_succeeded || member->in_sync;
}

bool MdKernel::holds_completions() {
  if (!array_->gate) return false;
  MirrorGate& gate = *array_->gate;
  const auto failed = std::ranges::count_if(gate.watch.value_or(gates::Watch()), [&](const auto& watched) {
    return halves_.at(watched.first).errors.total() != watched.second;
  });
  if (failed == 0 && gate.watch) {
    gate.held_since = {};
    return false;
  }
  if (gate.held_since.is_never()) gate.held_since = time_.now();
  gate.is_closed = gate.is_closed || failed == 2 || time_.now() >= gate.held_since + mirror::hold_timeout;
  return !gate.is_closed;
}

void MdKernel::complete_write() {
  if (mount_->write->has_succeeded && holds_completions()) return;
  const Write write = *std::exchange(mount_->write, std::nullopt);
  if (!write.has_succeeded || array_->is_broken || (array_->gate && array_->gate->is_closed)) {
    mount_->has_failed = true;
    return;
  }
  if (mount_->number < disks_.first_valid_mount) return;
  mount_->seen.at(write.block) = write.value;
  for (size_t block = 0; block < mount_->seen.size(); ++block)
    disks_.acknowledged.at(block) = std::max(disks_.acknowledged.at(block), mount_->seen.at(block));
  if (disks_.on_acknowledged) disks_.on_acknowledged(machine_.id);
}

void MdKernel::copy_block() {
  Array& array = *array_;
  std::ranges::sort(array.members, {},
                    [](const Member& member) { return std::pair(!member.in_sync, member.slot); });
  Member &source = array.members.front(), &target = array.members.back();
  if (array.to_copy.empty() || &source == &target) {
    target.in_sync = true;
    array.is_resyncing = false;
    array.has_changed = true;
    return;
  }
  const size_t block = *array.to_copy.begin();
  if (!request(source.device, &gates::Errors::reads)) return drop(source);
  if (!request(target.device, &gates::Errors::writes)) return drop(target);
  const HalfImage& from = image(source.device);
  HalfImage& to = image(target.device);
  to.blocks.at(block) = from.blocks.at(block);
  if (from.bad_blocks.contains(block))
    to.bad_blocks.insert(block);
  else
    to.bad_blocks.erase(block);
  array.to_copy.erase(block);
  array.bitmap.erase(block);
}

Status MdKernel::mount() {
  if (!array_ || array_->is_broken) return fail(ErrorCode::io, "the array does not work");
  // MD tries to rewrite a block that it cannot read.
  for (Member& member : array_->members)
    if (member.in_sync && !request(member.device, &gates::Errors::reads) &&
        !request(member.device, &gates::Errors::writes))
      drop(member);
  std::vector<Member> sources = array_->members;
  std::erase_if(sources, [&](const Member& one) { return !one.in_sync || array_->is_broken; });
  if (sources.empty()) return fail(ErrorCode::io, "the array cannot be read");
  // During a resync MD reads from the first slot, and otherwise from any half.
  std::ranges::sort(sources, {}, &Member::slot);
  if (!array_->is_resyncing && machine_.random.chance(50)) std::ranges::reverse(sources);
  Mount mount{.number = ++disks_.mounts};
  if (std::exchange(disks_.may_lose, false)) {
    disks_.acknowledged = {};
    disks_.first_valid_mount = mount.number;
  }
  for (size_t block = 0; block < mount.seen.size(); ++block) {
    const auto source = std::ranges::find_if(
        sources, [&](const Member& one) { return !image(one.device).bad_blocks.contains(block); });
    if (source == sources.end()) continue;  // The read fails, which is no silent loss.
    mount.seen.at(block) = image(source->device).blocks.at(block);
    if (mount.seen.at(block) < disks_.acknowledged.at(block) && disks_.on_violation)
      disks_.on_violation(fmt::format("node {} reads outdated data in block {}", machine_.id, block));
  }
  mount_ = mount;
  return {};
}

void MdKernel::unmount() {
  while (mount_ && mount_->write && !mount_->write->remaining.empty()) write_to_half(*mount_->write);
  mount_.reset();
}

void MdKernel::stop_array() {
  if (!array_) return;
  const bool can_write = std::ranges::none_of(
      array_->members, [&](const Member& one) { return !one.faulty && must_wait(one.device); });
  if (can_write && !array_->is_broken && !(mount_ && mount_->write)) write_superblocks();
  array_.reset();
  if (mount_) *mount_ = {.has_failed = true};
}

class MdKernel::Operations final : public mirror::Array {
 public:
  explicit Operations(std::shared_ptr<MdKernel> kernel) : kernel_(std::move(kernel)) {}

  Result<std::optional<mirror::Superblock>> examine(const std::string& device,
                                                    const mirror::Limits&) override {
    take_time();
    if (!kernel_->request(device, &gates::Errors::reads)) return fail(ErrorCode::io, "Cannot read " + device);
    return kernel_->image(device).superblock;
  }
  bool is_blank(const std::string&, const mirror::Limits&) override { return true; }
  std::optional<gates::Errors> errors(const std::string& device) override {
    const Half& half = kernel_->halves_.at(device);
    return half.grant && !kernel_->machine_.has_old_module ? std::optional(half.errors) : std::nullopt;
  }
  std::set<std::string> storage_system(const std::string& disk) override {
    return {disk.starts_with("naa.") ? disk : "quorum"};
  }

  std::vector<std::string> disks_of(const std::string&) override { return {}; }

  Status stop(const std::string& uuid, bool by_force, const mirror::Limits&) override {
    if (uuid.empty() || !kernel_->array_) return {};
    if (by_force) RETURN_IF_ERROR(close_gate());
    take_time();
    if (kernel_->mount_) return fail(ErrorCode::busy, "the array is in use");
    kernel_->stop_array();
    return {};
  }

  Result<std::string> assemble(const std::vector<mirror::Half>& halves, const mirror::Limits&) override {
    take_time();
    MdKernel::Array array{.has_changed = true};
    for (const auto& half : halves) {
      if (!kernel_->request(half.device, &gates::Errors::reads)) continue;  // as with `mdadm --run`
      const HalfImage& image = kernel_->image(half.device);
      array.members.push_back({half.device, image.superblock->slot});
      array.events = std::max(array.events, image.superblock->events);
      array.bitmap.insert(image.bitmap.begin(), image.bitmap.end());
      array.is_resyncing = array.is_resyncing || !image.superblock->clean;
    }
    if (array.members.empty()) return fail(ErrorCode::io, "no half can be read");
    array.to_copy = array.bitmap;
    kernel_->array_ = std::move(array);
    kernel_->tick(++kernel_->arrays_);
    take_time();
    return std::string("/dev/md127");
  }

  std::optional<mirror::ArrayState> state() override {
    if (!kernel_->array_) return std::nullopt;
    const MdKernel::Array& array = *kernel_->array_;
    mirror::ArrayState state{.is_broken = array.is_broken || (array.gate && array.gate->is_closed),
                             .is_resyncing = array.is_resyncing};
    for (const Member& member : array.members)
      state.members.push_back({.name = base_name(member.device),
                               .in_sync = member.in_sync,
                               .faulty = member.faulty,
                               .blocked = member.faulty && array.has_changed,
                               .bad_blocks = !kernel_->image(member.device).bad_blocks.empty(),
                               .slot = member.slot});
    return state;
  }

  Status remove(const std::string& device, bool, const mirror::Limits& limits) override {
    take_time();
    if (!kernel_->array_) return gone();
    const auto member = std::ranges::find(kernel_->array_->members, device, &Member::device);
    if (member != kernel_->array_->members.end() && !member->faulty) kernel_->drop(*member);
    // MD first writes the superblock of the other half.
    const Instant deadline = uptime_now() + limits.timeout;
    while (kernel_->array_ && kernel_->array_->has_changed && uptime_now() < deadline &&
           limits.keep_waiting())
      take_time();
    if (!kernel_->array_ || kernel_->array_->has_changed || kernel_->array_->is_broken) return gone();
    std::erase_if(kernel_->array_->members, [&](const Member& one) { return one.device == device; });
    return {};
  }

  Status add(const std::string& device, bool copies_all, const mirror::Limits&) override {
    take_time();
    if (!kernel_->array_ || !kernel_->request(device, &gates::Errors::writes)) return gone();
    MdKernel::Array& array = *kernel_->array_;
    HalfImage& image = kernel_->image(device);
    array.to_copy = array.bitmap;
    if (copies_all) {
      image.superblock = {.uuid = array_uuid, .name = "m", .supported = true};
      image.bad_blocks.clear();
      for (size_t block = 0; block < image.blocks.size(); ++block) array.to_copy.insert(block);
    }
    // A write that is under way misses the new half, and so is in the bitmap.
    array.members.push_back({device, 1 - array.members.front().slot, false});
    array.is_resyncing = false;
    array.has_changed = true;
    return {};
  }

  Result<std::string> make_gate() override {
    if (!kernel_->array_) return fail(gone().error());
    kernel_->array_->gate = MirrorGate{};
    return std::string("/dev/mapper/mirror");
  }
  Status watch(const gates::Watch& watch) override {
    if (!kernel_->array_ || !kernel_->array_->gate) return gone();
    kernel_->array_->gate->watch = watch;
    return {};
  }
  Result<bool> grow_gate() override { return false; }
  Status close_gate() override {
    if (kernel_->array_ && kernel_->array_->gate) kernel_->array_->gate->is_closed = true;
    return {};
  }

 private:
  static Status gone() { return fail(ErrorCode::io, "the array does not work"); }
  void take_time() const {
    sleep_for(Duration::milliseconds(1 + static_cast<int64_t>(kernel_->machine_.random.below(150))));
  }

  const std::shared_ptr<MdKernel> kernel_;
};

std::unique_ptr<mirror::Array> MdKernel::operations() {
  return std::make_unique<Operations>(shared_from_this());
}

}  // namespace holdfast::sim
