// Resource type filesystem: mounts, checks, and dismounts in bounded time, whoever holds it.
#include <errno.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cstdlib>
#include <mutex>
#include <utility>

#include "base/published_names.h"
#include "base/text/shell_word.h"
#include "base/time/clock.h"
#include "fs-hooks/dismount/dismount.h"
#include "fs-hooks/mounts/device_tag.h"
#include "fs-hooks/mounts/fstab.h"
#include "health.h"
#include "iscsi/block/partitions.h"
#include "mount_options.h"
#include "prepare.h"
#include "resources/common/storage/provided_device.h"
#include "resources/common/storage/udev_wait.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"
#include "space.h"

namespace holdfast::files {
namespace {

constexpr Duration statfs_limit = Duration::milliseconds(5000);
constexpr Duration terminate_flush = Duration::milliseconds(1500);
constexpr Duration terminate_take = Duration::milliseconds(300);
constexpr Duration terminate_kill = Duration::milliseconds(500);
constexpr Duration gone_patience = Duration::milliseconds(500);
constexpr int corrupted_errno = EUCLEAN;  // what ext4 and xfs answer for a damaged file system

struct Settings {
  std::string device;       // "" = from the provider
  std::string mount_point;  // as the kernel writes it
  std::string type;
  MountOptions options;
  bool check = true;
  Duration mount_limit, check_limit, ask, take, kill, flush;

  static Result<Settings> read(const sdk::Context& context) {
    Settings s;
    s.device = context.text("Device");
    HOLDFAST_TRY(const std::string point, context.required("MountPoint"));
    if (point.starts_with("/")) s.mount_point = fs::real_path(point);
    if (s.mount_point.empty() || s.mount_point == "/")
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use MountPoint '{}': expected an absolute path other than /", point));
    s.type = context.text("FileSystemType", "auto");
    if (s.type != "auto" && s.type != "ext4" && s.type != "xfs")
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use FileSystemType '{}': expected auto, ext4 or xfs", s.type));
    s.options = parse_mount_options(context.text("MountOptions"));
    HOLDFAST_TRY(s.check, context.boolean("CheckOnMount", true));
    HOLDFAST_TRY(s.mount_limit, context.milliseconds("MountTimeout", 60000, 100, 3600000));
    HOLDFAST_TRY(s.check_limit, context.milliseconds("CheckTimeout", 600000, 100, 86400000));
    HOLDFAST_TRY(s.ask, context.milliseconds("HolderNotice", 1000, 0, 600000));
    HOLDFAST_TRY(s.take, context.milliseconds("HolderTake", 1000, 0, 600000));
    HOLDFAST_TRY(s.kill, context.milliseconds("HolderKill", 1000, 0, 600000));
    HOLDFAST_TRY(s.flush, context.milliseconds("FlushTimeout", 120000, 100, 3600000));
    return s;
  }
};

class Filesystem : public sdk::Instance {
 public:
  static Result<std::unique_ptr<Filesystem>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context).transform([](auto&&) {}));
    return std::unique_ptr<Filesystem>(new Filesystem(host));
  }
  ~Filesystem() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(Settings settings, Settings::read(context));
    storage::Choice choice;
    storage::ProvidedDevice provided;
    const auto find_device = [&]() -> Result<dev_t> {
      HOLDFAST_TRY(choice, device_of(settings.device, context));
      HOLDFAST_TRY(provided, storage::provided_device(context, choice.device));
      return fs::block_device_number(provided.node);
    };
    HOLDFAST_TRY(dev_t device, storage::retry_while_udev_is_busy(host_, find_device));
    const std::string& node = provided.node;
    RETURN_IF_ERROR(refuse_when_mounted(device, node, settings.mount_point));
    HOLDFAST_TRY(std::string type, decide_type(node, settings.type));
    if (settings.check && !settings.options.read_only())
      RETURN_IF_ERROR(
          check_file_system(node, type, settings.check_limit, host_.pending("Checking " + node + ".")));
    RETURN_IF_ERROR(refuse_to_hide_mounts(settings.mount_point));  // after the check, which can take minutes
    RETURN_IF_ERROR(create_mount_point(settings.mount_point));
    RETURN_IF_ERROR(host_.record("mount", settings.mount_point, fs::device_number_text(device)));
    {
      std::lock_guard lock(mutex_);
      settings_ = settings;
      device_ = device;
      active_ = true;
    }
    Status mounted = mount_it(node, type, settings);
    if (host_.cancelled()) {
      // The terminate that ran beside this may have found nothing yet; the next one must look again.
      std::lock_guard lock(mutex_);
      active_ = true;
      (void)host_.record("mount", settings.mount_point, fs::device_number_text(device));
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    if (!mounted) return fail(mounted.error());
    {
      std::lock_guard lock(mutex_);
      errors_ = errors_found(device);
    }
    warnings_.clear();
    if (!provided.warning.empty()) add_warning(provided.warning);
    if (const std::string why =
            turn_on_quotas(type, settings.options.data, settings.mount_point, settings.mount_limit);
        !why.empty())
      add_warning(fmt::format("Cannot enable quotas on {}: {}. Check the quota options in MountOptions",
                              settings.mount_point, why));
    host_.publish("MountPoint", settings.mount_point);
    host_.publish("Device", node);
    host_.publish_if_set("Chosen", choice.record);
    host_.publish("FileSystemType", type);
    RETURN_IF_ERROR(configure_space(context));
    host_.request_check();  // The first measurement must not delay the start.
    return fmt::format("{} ({}) is mounted on {}.", node, type, settings.mount_point);
  }

  // The device belongs to another node for now: what is on it is looked at when it comes.
  static Status preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    const std::string& point = settings.mount_point;
    if (const int line = fs::fstab_line(point, true); line != 0)
      return fail(ErrorCode::busy, fmt::format("line {} of /etc/fstab mounts {} at boot", line, point), 0,
                  fs::how_to_take_out(line));
    for (const auto& mount : fs::read_mounts())
      if (mount.mount_point == point)
        return fail(ErrorCode::busy, fmt::format("{} is already mounted on {}", mount.source, point), 0,
                    fmt::format("Run: umount {}", shell_word(point)));
    RETURN_IF_ERROR(refuse_to_hide_mounts(point));
    if (access((point + "/").c_str(), F_OK) != 0 && errno == ENOTDIR)
      return fail(ErrorCode::busy,
                  fmt::format("the path of the mount point {} contains a file instead of a directory", point),
                  0, fmt::format("Move the file away. Find it with: namei -l {}", shell_word(point)));
    const bool checks =
        settings.check && (settings.type == "ext4" || context.of_owner("FileSystemType") == "ext4");
    return checks ? sdk::installed(context, "e2fsck", "e2fsprogs") : Status{};
  }

  Status review(const sdk::Context& context) {
    RETURN_IF_ERROR(configure_space(context));
    // Settings::read() would resolve the mount point, which can hang.
    HOLDFAST_TRY(const auto choice, device_of(context.text("Device"), context));
    RETURN_IF_ERROR(storage::provided_device(context, choice.device));
    return storage::check_same_choice(context, choice);
  }

  Result<sdk::Ended> offline() override {
    auto [active, settings, device] = current();
    if (!active) return sdk::Ended{};
    fs::DismountSettings how;
    how.flush = settings.flush;
    how.ask = settings.ask;
    how.take = settings.take;
    how.kill = settings.kill;
    how.progress = [this](const std::string& text) { host_.progress(text); };
    how.cancelled = [this] { return host_.cancelled(); };
    how.keep_waiting = host_.pending("Unmounting " + settings.mount_point + ".");
    return end(how, device, settings);
  }

  Result<sdk::Ended> terminate() override {
    auto [active, settings, device] = current();
    if (!active) return sdk::Ended{};
    fs::DismountSettings how;
    how.flush = terminate_flush;
    how.ask = {};
    how.take = settings.take.ns > 0 ? terminate_take : Duration{};
    how.kill = terminate_kill;
    how.detach = true;
    return end(how, device, settings);
  }

  Status looks_alive() override {
    auto [active, settings, device] = current();
    for (const auto& mount : fs::read_mounts()) {
      if (!active || mount.device != device || mount.mount_point != settings.mount_point) continue;
      if (settings.options.read_only()) return {};
      if (mount.read_only)
        return fail(ErrorCode::io,
                    fmt::format("The kernel made the file system on {} read-only after an error.",
                                settings.mount_point));
      return look_at_errors(device, settings);
    }
    return fail(ErrorCode::not_found, fmt::format("{} is no longer mounted.", settings.mount_point));
  }

  Status is_alive() override {
    RETURN_IF_ERROR(looks_alive());
    const Current now = current();
    HOLDFAST_TRY(const auto space, answers(now.settings.mount_point, now.device, statfs_limit));
    space_.update(space);
    host_.publish(published_name::space, fmt::format("{} {}", space_.measurement(), request_));
    host_.publish_if_set(published_name::low, space_.low());
    host_.publish_if_set(published_name::full, space_.full());
    return {};
  }

  Result<std::string> control(const std::string& verb) override {
    if (verb != "list-holders") return Instance::control(verb);
    auto [active, settings, device] = current();
    if (!active) return std::string("The file system is not mounted.");
    auto holders = fs::find_holders(device);
    return holders.empty() ? fmt::format("No process uses {}.", settings.mount_point)
                           : fmt::format("Used by {}.", fs::describe(holders, 20));
  }

 private:
  explicit Filesystem(sdk::Host host) : host_(host) {}

  Status configure_space(const sdk::Context& context) {
    HOLDFAST_TRY(const int64_t percent, context.number("FreeSpaceWarning", 10, 0, 99));
    const std::string request = context.text(check_request, "0");
    const bool is_requested = std::exchange(request_, request) != request;
    if (space_.set_threshold(static_cast<uint64_t>(percent)) || is_requested) host_.request_check();
    return {};
  }

  static Result<storage::Choice> partition_of(const sdk::Context& context, const std::string& node,
                                              const disk::Partitions& partitions) {
    std::map<std::string, std::string> records;  // by device
    for (const auto& [number, device] : partitions) {
      records[device] = fmt::format("partition {} of {}", number,
                                    context.provided("Identity", "physical-disk").value_or(""));
      if (records[device] == context.chosen()) return storage::Choice{device, records[device]};
    }
    HOLDFAST_TRY(const std::string device, choose_partition(node, partitions));
    return storage::Choice{device, records[device]};
  }

  static Result<storage::Choice> device_of(std::string node, const sdk::Context& context) {
    if (node.empty() && context.provided("VolumeGroup")) return storage::choose_volume(context, "Device");
    if (const auto stacked = storage::stacked_devices(context); node.empty() && !stacked.empty())
      node = stacked.front();
    if (node.empty()) {
      node = context.provided("Device", "physical-disk").value_or("");
      const auto partitions =
          disk::read_partitions(context.provided("Partitions", "physical-disk").value_or(""));
      if (!partitions.empty()) return partition_of(context, node, partitions);
    }
    if (node.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot find the device of '{}': no Device is set, and no resource in "
                              "Dependencies provides one",
                              context.resource()),
                  0, "Set Device, for example to /dev/GROUP/VOLUME");
    HOLDFAST_TRY(node, fs::find_tagged_device(node));
    if (!node.starts_with("/"))
      return fail(ErrorCode::unsupported,
                  fmt::format("Cannot mount {}: this is not a block device of this node", node));
    return storage::Choice{node, ""};
  }

  Status mount_it(const std::string& node, const std::string& type, const Settings& settings) {
    HOLDFAST_TRY(int error,
                 run_in_helper(
                     [&] {
                       return mount(node.c_str(), settings.mount_point.c_str(), type.c_str(),
                                    settings.options.flags, settings.options.data.c_str()) == 0
                                  ? 0
                                  : errno;
                     },
                     settings.mount_limit, "mounting " + node, host_.pending("Mounting " + node + ".")));
    if (error == corrupted_errno)
      return fail(ErrorCode::corrupt, fmt::format("Cannot mount {}: the file system is damaged", node), error,
                  repair_advice(type));
    if (error != 0)
      return fail(ErrorCode::io, fmt::format("Cannot mount {} as {} on {}", node, type, settings.mount_point),
                  error, "Find the cause with: journalctl -k");
    return {};
  }

  // The status shows the text until the resource stops.
  void add_warning(const std::string& text) {
    host_.warn(text);
    if (warnings_.find(text) == std::string::npos) append_item(warnings_, ". ", text);
    host_.publish("Warning", warnings_);
  }

  // ext4 goes on after an error where it was told to (errors=continue, the default of mkfs).
  Status look_at_errors(dev_t device, const Settings& settings) {
    const uint64_t found = errors_found(device);
    if (std::lock_guard lock(mutex_); found == errors_) return {};
    const Status changes = takes_changes(settings.mount_point, statfs_limit);
    if (!changes && changes.error().code == ErrorCode::timeout) return {};  // asked again
    RETURN_IF_ERROR(changes);
    {
      std::lock_guard lock(mutex_);
      errors_ = found;
    }
    add_warning(
        fmt::format("The kernel has found errors in the file system on {}, which is still mounted. Take it "
                    "offline soon. {}",
                    settings.mount_point, repair_advice("ext4")));
    return {};
  }

  Result<sdk::Ended> end(const fs::DismountSettings& how, dev_t device, const Settings& settings) {
    HOLDFAST_TRY(auto outcome, fs::dismount(device, how));
    if (!outcome.shut_down && !fs::wait_until_gone(device, gone_patience))
      return fail(ErrorCode::busy, fmt::format("Cannot unmount {}: the file system is still active. {}",
                                               settings.mount_point, outcome.text));
    std::lock_guard lock(mutex_);
    active_ = false;
    host_.forget("mount", settings.mount_point);
    return sdk::Ended{outcome.text, outcome.forced};
  }

  struct Current {
    bool active;
    Settings settings;
    dev_t device;
  };
  Current current() {
    std::lock_guard lock(mutex_);
    return {active_, settings_, device_};
  }

  sdk::Host host_;
  std::string warnings_, request_;  // only serialized calls use these three
  SpaceWatch space_;
  std::mutex mutex_;  // guards what follows
  Settings settings_;
  dev_t device_ = 0;
  bool active_ = false;
  uint64_t errors_ = 0;  // that were known when it was last looked at
};

}  // namespace
}  // namespace holdfast::files

HOLDFAST_PLUGIN(holdfast::files::Filesystem, "filesystem", "Mounts a file system", 0)
