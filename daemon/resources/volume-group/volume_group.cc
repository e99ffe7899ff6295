// Resource type volume-group: the volumes of an LVM group whose disks this node owns. What makes it exclusive
// are the reservations and write gates of those disks; LVM itself is told of nothing but the gates.
#include <unistd.h>

#include <algorithm>
#include <mutex>

#include "base/text/counted.h"
#include "base/text/shell_word.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/partitions.h"
#include "kmod/user/gate.h"
#include "lvm.h"
#include "resources/common/mapped/volumes.h"
#include "resources/common/storage/provided_device.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::volumes {
namespace {

constexpr Duration left_over_limit = Duration::milliseconds(2000);
constexpr Duration cut_off_limit = Duration::milliseconds(2500);
constexpr Duration review_timeout = Duration::seconds(10);
constexpr size_t listed_volumes_max = 12;  // fits into a published value

struct Settings {
  std::string group;
  std::vector<std::string> disks;  // gates; empty in open
  Duration limit;

  static Result<Settings> read(const sdk::Context& context) {
    Settings s;
    HOLDFAST_TRY(s.group, context.required("VolumeGroup"));
    if (!is_group_name(s.group))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use VolumeGroup '{}': this is not a valid name", s.group), 0,
                  "List the names with: vgs");
    HOLDFAST_TRY(s.limit, context.milliseconds("CommandTimeout", 60000, 1000, 3600000));
    s.disks = context.all_provided("Device", "physical-disk");
    for (const auto& partitions : context.all_provided("Partitions", "physical-disk"))
      for (const auto& [number, device] : disk::read_partitions(partitions)) s.disks.push_back(device);
    for (auto& device : storage::stacked_devices(context)) s.disks.push_back(std::move(device));
    return s;
  }
};

class VolumeGroupResource : public sdk::Instance {
 public:
  static Result<std::unique_ptr<VolumeGroupResource>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context).transform([](auto&&) {}));
    return std::unique_ptr<VolumeGroupResource>(new VolumeGroupResource(host));
  }
  ~VolumeGroupResource() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(Settings settings, Settings::read(context));
    RETURN_IF_ERROR(check_disks(settings, context.resource()));
    const Lvm lvm(settings.disks, settings.limit,
                  host_.pending(fmt::format("Activating volume group {}.", settings.group)));
    HOLDFAST_TRY(VolumeGroup found, lvm.read(settings.group));
    RETURN_IF_ERROR(check_group(settings, found));
    RETURN_IF_ERROR(check_not_a_clone(settings, found));
    if (found.activated_at_boot) {
      RETURN_IF_ERROR(
          lvm.run({"vgchange", "--setautoactivation", "n", settings.group}).transform([](auto&&) {}));
      host_.info(
          fmt::format("Disabled the automatic activation of volume group {} at boot.", settings.group));
    }
    // Of an attempt that ended half way, or activated behind the cluster's back when the disks appeared.
    RETURN_IF_ERROR(
        remove_volumes(lvm_prefix(found.id), left_over_limit, [this] { return !host_.cancelled(); }));
    remove_unfinished_volumes(found.id, left_over_limit);
    RETURN_IF_ERROR(host_.record("volumes", found.id, settings.group));
    set_current(settings, found);
    // Where lvm.conf names the groups that a boot may activate (volume_list), LVM would leave this one out
    // and say nothing.
    auto activated = lvm.run({"vgchange", "--config", "activation/volume_list=[\"" + settings.group + "\"]",
                              "--activate", "y", settings.group});
    if (host_.cancelled()) {
      // The terminate that ran beside this may have found nothing yet; the next one must look again.
      (void)host_.record("volumes", found.id, settings.group);
      set_current(settings, found);
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    if (!activated && activated.error().code == ErrorCode::timeout)
      activated.error().hint = fmt::format(
          "The check of a large thin pool takes longer. Raise the timeout with: holdfast resource set {} "
          "CommandTimeout={}",
          shell_word(context.resource()), std::min<int64_t>(settings.limit.ms() * 4, 3600000));
    if (!activated) return fail(activated.error());
    // Some are left out on purpose: snapshots of thin volumes, and what 'lvchange --setactivationskip y' was
    // said of.
    std::erase_if(found.volumes,
                  [&](const auto& v) { return !is_active(v, active_volumes(lvm_prefix(found.id))); });
    set_current(settings, found);
    host_.publish("VolumeGroup", settings.group);
    if (const std::string warning = behind_gates(settings) ? against_changes() : ""; !warning.empty())
      host_.publish("Warning", warning);
    publish_volumes(settings.group, found);
    return fmt::format("Volume group {} is active, with {} volumes.", settings.group, found.volumes.size());
  }

  static Status preflight(const sdk::Context& context) { return sdk::installed(context, "lvm", "lvm2"); }

  Status review(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    RETURN_IF_ERROR(check_disks(settings, context.resource()));
    HOLDFAST_TRY(const VolumeGroup found, Lvm(settings.disks, review_timeout, [this] {
                                            return !host_.cancelled();
                                          }).read(settings.group));
    if (found.id == current().group.id) {
      // Later checks need the disks that were added since the start.
      {
        const std::lock_guard lock(mutex_);
        settings_ = settings;
      }
      publish_volumes(settings.group, found);
    }
    return check_group(settings, found);
  }

  Result<sdk::Ended> offline() override {
    auto [settings, group] = current();
    if (group.id.empty()) return sdk::Ended{};
    // Thin pools and snapshots go layer by layer: only one that no longer gets smaller is stuck.
    const KeepWaiting keep_waiting =
        host_.pending(fmt::format("Deactivating volume group {}.", settings.group));
    Status removed;
    for (size_t before = SIZE_MAX, left = active_volumes(lvm_prefix(group.id)).size(); left < before;
         before = left, left = active_volumes(lvm_prefix(group.id)).size())
      removed = remove_volumes(lvm_prefix(group.id), left_over_limit, keep_waiting);
    RETURN_IF_ERROR(removed);
    forget(group);
    return sdk::Ended{};
  }

  Result<sdk::Ended> terminate() override {
    auto [settings, group] = current();
    if (group.id.empty()) return sdk::Ended{};
    auto done = cut_off_volumes(lvm_prefix(group.id), cut_off_limit);
    forget(group);
    if (!done) return sdk::Ended{done.error().text(), true};
    return sdk::Ended{};
  }

  Status looks_alive() override {
    auto [settings, group] = current();
    const auto active = active_volumes(lvm_prefix(group.id));
    for (const auto& volume : group.volumes)
      if (!is_active(volume, active) && still_exists(settings, volume))
        return fail(ErrorCode::not_found,
                    fmt::format("Volume {} of group {} is no longer active.", volume.name, settings.group));
    return {};
  }

  Status is_alive() override {
    RETURN_IF_ERROR(looks_alive());
    return check_not_cut_off(active_volumes(lvm_prefix(current().group.id)), cut_off_limit);
  }

 private:
  explicit VolumeGroupResource(sdk::Host host) : host_(host) {}

  // A dependent chose its volume when that was the only one, so the oldest volumes are enough.
  void publish_volumes(const std::string& group, const VolumeGroup& found) const {
    std::vector<std::string> listed;
    for (const auto& volume : found.volumes)
      if (volume.holds_data && listed.size() < listed_volumes_max)
        listed.push_back(fmt::format("{}=/dev/{}/{}", volume.id, group, volume.name));
    host_.publish("Volumes", join(listed, " "));
    host_.publish_if_set("Device", listed.size() == 1 ? listed[0].substr(listed[0].find('=') + 1) : "");
  }

  static Status check_disks(const Settings& settings, const std::string& resource) {
    if (settings.disks.empty())
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot start '{}': it depends on no physical-disk", resource), 0,
          fmt::format(
              "Create a physical-disk for each disk of volume group {}, and list them in Dependencies",
              settings.group));
    for (const auto& disk : settings.disks)
      if (!disk.starts_with("/dev/"))
        return fail(ErrorCode::unsupported, fmt::format("{} is not a block device of this node", disk));
    return {};
  }

  static Status check_group(const Settings& settings, const VolumeGroup& found) {
    const std::string name = "volume group " + settings.group;
    if (found.disks_missing > 0)
      return fail(ErrorCode::not_found,
                  fmt::format("{} has {} than the resource depends on", name,
                              counted(found.disks_missing, "more disk")),
                  0,
                  "Add a physical-disk for each disk to Dependencies. List the disks with: vgs -o +devices");
    if (!found.lock_type.empty())
      return fail(
          ErrorCode::unsupported,
          fmt::format("{} is shared between nodes, with lock type {}", name, found.lock_type), 0,
          fmt::format("When no node uses it any more, run: vgchange --lock-type none {}", settings.group));
    if (!found.system_id.empty())
      return fail(ErrorCode::unsupported,
                  fmt::format("{} is restricted to {} by its system ID", name, found.system_id), 0,
                  "Run on that node: vgchange --systemid '' " + settings.group);
    return {};
  }

  // vgrename keeps the UUID, and a start removes the volumes with that UUID.
  static Status check_not_a_clone(const Settings& settings, const VolumeGroup& found) {
    std::string prefix;  // as device mapper spells it
    for (const char c : settings.group) prefix.append(c == '-' ? 2 : 1, c);
    prefix += '-';
    for (const auto& volume : active_volumes(lvm_prefix(found.id)))
      if (!volume.name.starts_with(prefix) || volume.name.starts_with(prefix + '-'))
        return fail(
            ErrorCode::foreign,
            fmt::format("Cannot activate volume group {}: the active volume {} has the same group UUID",
                        settings.group, volume.name),
            0, "Give a cloned volume group new UUIDs with: vgimportclone");
    return {};
  }

  static bool behind_gates(const Settings& settings) {
    return std::any_of(settings.disks.begin(), settings.disks.end(), [](const auto& disk) {
      return gates::is_gate_name(disk::attribute(disk::block_folder(disk) + "/dm/name"));
    });
  }

  // Both lead to the same data, and nothing can be written but through the gate.
  static std::string against_changes() {
    const auto settings = run_program({"lvm", "lvmconfig", "--typeconfig", "full",
                                       "devices/allow_changes_with_duplicate_pvs", "devices/use_devicesfile"},
                                      Duration::seconds(5));
    const auto is = [&](const char* set) {
      return settings && settings->output.find(set) != std::string::npos;
    };
    if (is("use_devicesfile=1") && access("/etc/lvm/devices/system.devices", F_OK) == 0)
      return "LVM's devices file makes its commands bypass the write gates. Pass --devices with the Device "
             "that each disk publishes, or add 'devices/use_devicesfile=0' to /etc/lvm/lvmlocal.conf";
    if (is("duplicate_pvs=0"))
      return "LVM on this node refuses to extend or add volumes, because each write gate looks like a "
             "duplicate disk. Add 'devices/allow_changes_with_duplicate_pvs=1' to /etc/lvm/lvmlocal.conf";
    return {};
  }

  // Of a pool only internal parts are active, such as "…-tpool".
  static bool is_active(const LogicalVolume& volume, const std::vector<Volume>& active) {
    return std::any_of(active.begin(), active.end(),
                       [&](const auto& a) { return a.id.starts_with(volume.id); });
  }

  // One that an administrator removed or merged is no failure. Only asked about volumes that are not active.
  bool still_exists(const Settings& settings, const LogicalVolume& volume) {
    const auto now = Lvm(settings.disks, settings.limit, {}).read(settings.group);
    if (!now) {
      host_.warn(now.error().text());
      return true;
    }
    if (std::any_of(now->volumes.begin(), now->volumes.end(),
                    [&](const auto& v) { return v.id == volume.id; }))
      return true;
    std::lock_guard lock(mutex_);
    std::erase_if(found_.volumes, [&](const auto& v) { return v.id == volume.id; });
    return false;
  }

  struct Current {
    Settings settings;
    VolumeGroup group;
  };
  Current current() {
    std::lock_guard lock(mutex_);
    return {settings_, found_};
  }
  void set_current(const Settings& settings, const VolumeGroup& found) {
    std::lock_guard lock(mutex_);
    settings_ = settings;
    found_ = found;
  }
  void forget(const VolumeGroup& group) {
    std::lock_guard lock(mutex_);
    host_.forget("volumes", group.id);
    found_ = {};
  }

  sdk::Host host_;
  std::mutex mutex_;  // guards what follows
  Settings settings_;
  VolumeGroup found_;  // its id is empty while it is offline
};

}  // namespace
}  // namespace holdfast::volumes

HOLDFAST_PLUGIN(holdfast::volumes::VolumeGroupResource, "volume-group", "Activates an LVM volume group", 0)
