// Resource type md-mirror: a RAID 1 array on two reserved disks. docs/internals/protocols/mirror.md explains
// the rules M1 to M4.
#include <algorithm>
#include <map>
#include <mutex>

#include "base/disk_identity.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/md_array.h"
#include "iscsi/block/partitions.h"
#include "resources/md-mirror/mdadm.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::mirror {
namespace {

constexpr Duration forced_stop_timeout = Duration::milliseconds(2500);
constexpr Duration review_timeout = Duration::seconds(10);
// Keeps a flapping disk from being added and dropped all the time.
constexpr Duration add_delay = Duration::seconds(10);
constexpr size_t name_max = 32;

struct Settings {
  std::string name;
  Duration timeout;

  static Result<Settings> read(const sdk::Context& context) {
    Settings settings;
    HOLDFAST_TRY(settings.name, context.required("ArrayName"));
    if (settings.name.size() > name_max || !is_alphanumeric(settings.name, "._-"))
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use ArrayName '{}': expected at most {} letters, digits, '.', '_' or '-'",
                      settings.name, name_max));
    HOLDFAST_TRY(settings.timeout, context.milliseconds("CommandTimeout", 30000, 1000, 3600000));
    return settings;
  }
};

// holdfastd passes only the disks that are online, and therefore reserved.
std::vector<Half> reserved_halves(const sdk::Context& context) {
  std::vector<Half> halves;
  for (const auto& disk : context.providers("physical-disk"))
    halves.push_back({disk, context.provided_by(disk, "Identity"), context.provided_by(disk, "Device"), {}});
  return halves;
}

class MdMirror : public sdk::Instance {
 public:
  static Result<std::unique_ptr<MdMirror>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context));
    return std::unique_ptr<MdMirror>(new MdMirror(host));
  }
  ~MdMirror() override { (void)terminate(); }

  static Status preflight(const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context));
    return sdk::installed(context, "mdadm", "mdadm");
  }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(settings_, Settings::read(context));
    const Mdadm mdadm(settings_.timeout, host_.pending(fmt::format("Assembling mirror {}.", settings_.name)));
    record_ = MirrorRecord::parse(context.chosen());
    record_.serial.clear();
    generation_ = context.generation();
    returning_ = lost_all_ = false;
    add_at_ = {};
    problem_.clear();
    HOLDFAST_TRY(const auto readable, examine_halves(context, mdadm));
    HOLDFAST_TRY(const auto halves, choose_halves(context.resource(), readable, record_));  // M1
    known_.clear();
    for (const Half& half : halves) known_[base_name(half.device)] = half;
    RETURN_IF_ERROR(assemble(halves, mdadm));
    RETURN_IF_ERROR(looks_alive());
    host_.publish("Device", "/dev/" + array_);
    host_.publish("StackedDevice", "/dev/" + array_);
    return fmt::format("Mirror {} is assembled as /dev/{}.", settings_.name, array_);
  }

  // holdfastd calls this when a disk goes offline or online, and when the record has been committed.
  Status review(const sdk::Context& context) {
    const Mdadm mdadm(std::min(settings_.timeout, review_timeout), [this] { return !host_.cancelled(); });
    const auto halves = reserved_halves(context);
    Status changed = drop_lost_halves(halves, mdadm);
    if (changed) changed = add_returning_half(context, halves, mdadm);
    problem_ = changed ? "" : changed.error().text();
    publish_state();
    return {};
  }

  Status looks_alive() override {
    const auto members = disk::array_members(array_);
    if (disk::find_array(current_uuid()) != array_)
      return fail(ErrorCode::not_found, fmt::format("The array /dev/{} is no longer assembled.", array_));
    if (lost_all_ || std::ranges::none_of(members, &disk::ArrayMember::in_sync) || array_state() == "broken")
      return fail(ErrorCode::not_found, "The mirror has lost its last complete half.");
    publish_state();
    return {};
  }

  Status is_alive() override { return looks_alive(); }

  Result<sdk::Ended> offline() override {
    RETURN_IF_ERROR(stop_mirror(current_uuid(), review_timeout,
                                host_.pending(fmt::format("Stopping mirror {}.", settings_.name))));
    forget();
    return sdk::Ended{};
  }

  // An array that stays loses its disks when their gates close. The next start of a disk stops it.
  Result<sdk::Ended> terminate() override {
    const Status stopped = stop_mirror(current_uuid(), forced_stop_timeout);
    forget();
    return stopped ? sdk::Ended{} : sdk::Ended{stopped.error().text(), true};
  }

 private:
  explicit MdMirror(sdk::Host host) : host_(host) {}

  std::string array_state() const { return disk::attribute("/sys/block/" + array_ + "/md/array_state"); }

  Result<std::vector<Half>> examine_halves(const sdk::Context& context, const Mdadm& mdadm) const {
    std::vector<Half> readable;
    for (Half& half : reserved_halves(context)) {
      if (!half.device.starts_with("/dev/"))
        return fail(
            ErrorCode::unsupported,
            fmt::format("Cannot use '{}' in a mirror: it is not a block device of this node", half.resource));
      const auto superblock = mdadm.examine(half.device);
      if (!superblock && superblock.error().code == ErrorCode::not_found) return fail(superblock.error());
      if (!superblock) {
        host_.warn(fmt::format("Cannot examine '{}': {}", half.resource, superblock.error().text()));
        continue;
      }
      if (*superblock && (*superblock)->supported && (*superblock)->name == settings_.name)
        half.superblock = *superblock;
      readable.push_back(std::move(half));
    }
    if (readable.size() == 2 && !readable[0].superblock && !readable[1].superblock)
      return fail(
          ErrorCode::not_found,
          fmt::format("Cannot start mirror '{}': its disks have no RAID 1 array named '{}' with two disks "
                      "and metadata 1.2",
                      context.resource(), settings_.name),
          0, "Correct ArrayName. If the disks are empty, run: holdfast group prepare GROUP");
    return readable;
  }

  Status assemble(const std::vector<Half>& halves, const Mdadm& mdadm) {
    const std::string& uuid = halves.front().superblock->uuid;
    RETURN_IF_ERROR(stop_mirror(uuid, forced_stop_timeout));
    RETURN_IF_ERROR(remember(uuid));
    std::vector<std::string> command = {"--assemble", "--config=none", "--run", "--uuid=" + uuid,
                                        "/dev/md/holdfast-" + uuid.substr(0, 8)};
    for (const Half& half : halves) command.push_back(half.device);
    const Status assembled = mdadm.run(command);
    if (host_.cancelled()) {
      // A concurrent terminate may have found no array yet, so the next one must search again.
      RETURN_IF_ERROR(remember(uuid));
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    RETURN_IF_ERROR(assembled);
    array_ = disk::find_array(uuid);
    if (array_.empty()) return fail(ErrorCode::io, "Cannot find the array that mdadm has assembled");
    // Debian starts arrays read-only until their first write, which would postpone a resync.
    return array_state() == "read-auto" ? mdadm.run({"--readwrite", "/dev/" + array_}) : Status();
  }

  // Removes the members that have failed or are no longer reserved. That frees their write gates.
  Status drop_lost_halves(const std::vector<Half>& reserved, const Mdadm& mdadm) {
    const auto is_reserved = [&](const disk::ArrayMember& member) {
      return std::ranges::any_of(reserved,
                                 [&](const Half& half) { return half.device == "/dev/" + member.name; });
    };
    const auto members = disk::array_members(array_);
    if (std::ranges::none_of(members,
                             [&](const auto& member) { return member.in_sync && is_reserved(member); })) {
      lost_all_ = true;
      host_.request_check();
      return fail(ErrorCode::not_found, "no complete half is reserved");
    }
    const bool has_intact_half = std::ranges::any_of(members, [&](const auto& member) {
      return member.in_sync && !member.bad_blocks && is_reserved(member);
    });
    for (const auto& member : members) {
      // After a short outage, MD can list the failed writes as bad blocks and keep the half.
      const bool damaged = member.in_sync && member.bad_blocks && has_intact_half;
      if (!member.faulty && !damaged && is_reserved(member)) continue;
      add_at_ = uptime_now() + add_delay;
      if (!member.faulty) RETURN_IF_ERROR(mdadm.run({"/dev/" + array_, "--fail", member.name}));
      RETURN_IF_ERROR(mdadm.run({"/dev/" + array_, "--remove", member.name}));
    }
    return {};
  }

  // M3: the first call withdraws the survivor, and a later call adds the half.
  Status add_returning_half(const sdk::Context& context, std::vector<Half> halves, const Mdadm& mdadm) {
    returning_ = false;
    const auto members = disk::array_members(array_);
    if (members.size() != 1 || uptime_now() < add_at_) return {};
    std::erase_if(halves, [&](const Half& half) {
      return half.device == "/dev/" + members.front().name || !half.device.starts_with("/dev/") ||
             !context.provided_by(half.resource, "Unreachable").empty();
    });
    if (halves.empty()) return {};
    Half& half = halves.front();
    HOLDFAST_TRY(half.superblock, mdadm.examine(half.device));
    if (half.superblock ? half.superblock->uuid != current_uuid()
                        : !disk::is_blank(half.device, review_timeout))
      return fail(
          ErrorCode::foreign,
          fmt::format("Cannot add '{}': the disk is neither empty nor a half of this array", half.resource));
    returning_ = true;
    // M4. A full copy clears bits that any other disk would need, so the record must say so first.
    const bool full = needs_full_copy(half, record_);
    if (full && !record_.synced.empty()) {
      record_.synced.clear();
      record_.serial.clear();
    }
    publish_state();
    if (context.chosen() != record_.text()) return {};
    returning_ = false;
    add_at_ = uptime_now() + add_delay;
    known_[base_name(half.device)] = half;
    if (Status added = mdadm.run({"/dev/" + array_, full ? "--add-spare" : "--add", half.device}); !added)
      return fail(ErrorCode::io, fmt::format("Cannot add '{}': {}", half.resource, added.error().text()));
    host_.info(fmt::format("Added '{}' to the mirror{}.", half.resource, full ? ", with a full copy" : ""));
    return {};
  }

  // Publishes the record, which holdfastd commits, and the warning.
  void publish_state() {
    auto members = disk::array_members(array_);
    if (std::ranges::any_of(members, &disk::ArrayMember::blocked) && !record_.serial.empty()) return;
    std::erase_if(members, [](const auto& member) { return member.faulty; });
    const auto in_sync = std::ranges::count_if(members, &disk::ArrayMember::in_sync);
    if (in_sync == 0) return;
    const Half& source = known_[std::ranges::find_if(members, &disk::ArrayMember::in_sync)->name];
    MirrorRecord next = record_;
    next.survivor = members.size() == 1 && !returning_ ? source.identity : "";  // M2
    if (in_sync > 1 || !same_disk(next.forced, source.identity)) next.forced.clear();
    if (in_sync > 1) {
      next.synced.clear();
      for (const auto& member : members) next.synced.push_back(known_[member.name].identity);
      std::ranges::sort(next.synced);
    }
    if (next.text() != record_.text() || next.serial.empty())
      next.serial = fmt::format("{}.{}", generation_, uptime_now().ns);
    record_ = next;
    host_.publish("Chosen", record_.text());
    host_.publish_if_set("OnlyCopy", in_sync > 1 ? "" : source.resource);
    const std::string cause = members.size() > 1 || returning_ ? "The other half is being rebuilt"
                              : problem_.empty()               ? "The other half is missing"
                                                               : problem_;
    host_.publish_if_set("Warning", in_sync > 1
                                        ? ""
                                        : fmt::format("The mirror is degraded: only '{}' has all data. {}",
                                                      source.resource, cause));
  }

  Status remember(const std::string& uuid) {
    const std::lock_guard lock(mutex_);
    uuid_ = uuid;
    return host_.record("array", uuid, settings_.name);
  }
  void forget() {
    const std::lock_guard lock(mutex_);
    if (!uuid_.empty()) host_.forget("array", std::exchange(uuid_, ""));
  }
  std::string current_uuid() {
    const std::lock_guard lock(mutex_);
    return uuid_;
  }

  sdk::Host host_;
  // terminate() uses none of these.
  Settings settings_;
  uint64_t generation_ = 0;
  std::string array_;                  // "md127"
  std::map<std::string, Half> known_;  // The disks that were added, by kernel name.
  MirrorRecord record_;                // as last published
  bool returning_ = false;             // The survivor is withdrawn, so that a half can be added.
  bool lost_all_ = false;
  Instant add_at_;
  std::string problem_;  // Why the mirror stays degraded.

  std::mutex mutex_;
  std::string uuid_;  // empty while offline
};

}  // namespace
}  // namespace holdfast::mirror

HOLDFAST_PLUGIN(holdfast::mirror::MdMirror, "md-mirror", "Assembles an MD mirror of two disks", 0)
