// Resource type luks: opens an encrypted volume on the reserved disks, with a key file of this node.
#include <mutex>
#include <sstream>
#include <utility>

#include "base/io/read_file.h"
#include "base/system/distribution.h"
#include "resources/common/mapped/volumes.h"
#include "resources/common/storage/provided_device.h"
#include "resources/common/storage/udev_wait.h"
#include "resources/luks/key.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"

namespace holdfast::luks {
namespace {

constexpr Duration close_timeout = Duration::milliseconds(2500), review_timeout = Duration::seconds(10);
constexpr size_t name_max = 64;

struct Settings {
  std::string name, key_file;
  Duration timeout;

  static Result<Settings> read(const sdk::Context& context) {
    Settings settings;
    HOLDFAST_TRY(settings.name, context.required("VolumeName"));
    // Names that begin with "holdfast-" belong to write gates.
    if (settings.name.size() > name_max || !is_alphanumeric(settings.name, "._-") ||
        !is_alphanumeric(settings.name.substr(0, 1), "") || settings.name.starts_with("holdfast-"))
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use VolumeName '{}': expected at most {} letters, digits, '.', '_' or '-' that "
                      "begin with a letter or digit, and not with 'holdfast-'",
                      settings.name, name_max));
    HOLDFAST_TRY(settings.key_file, context.required("KeyFile"));
    if (!settings.key_file.starts_with('/'))
      return fail(ErrorCode::invalid_argument, "Cannot use KeyFile: expected an absolute path");
    HOLDFAST_TRY(settings.timeout, context.milliseconds("CommandTimeout", 60000, 1000, 3600000));
    return settings;
  }
};

Result<storage::Choice> configured_device(const sdk::Context& context) {
  if (const std::string device = context.text("Device"); !device.empty()) return storage::Choice{device, ""};
  if (context.provided("VolumeGroup")) return storage::choose_volume(context, "Device");
  if (const auto stacked = storage::stacked_devices(context); !stacked.empty())
    return storage::Choice{stacked.front(), ""};
  return storage::Choice{context.provided("Device", "physical-disk").value_or(""), ""};
}

// Returns the UUID that cryptsetup gives to the opened volume.
Result<std::string> mapping_uuid(const Settings& settings, const std::string& device,
                                 const KeepWaiting& keep_waiting) {
  HOLDFAST_TRY(const auto dump,
               run_program({"cryptsetup", "luksDump", device}, settings.timeout, keep_waiting));
  std::string version, uuid;
  for (const auto& line : split(dump.output, '\n')) {
    if (line.starts_with("Version:")) version = trim(line.substr(line.find(':') + 1));
    if (line.starts_with("UUID:")) uuid = trim(line.substr(line.find(':') + 1));
  }
  if (dump.exit_code != 0 || version.empty() || uuid.empty())
    return fail(ErrorCode::foreign, fmt::format("Cannot open {}: found no LUKS header", device), 0,
                "Set Device. If the device is empty, run: holdfast group prepare GROUP");
  return fmt::format("CRYPT-LUKS{}-{}-{}", version, volumes::plain_id(uuid), settings.name);
}

Status check_crypttab(const Settings& settings, const std::string& uuid) {
  for (const auto& line : read_lines("/etc/crypttab")) {
    std::string name, device, key, options;
    std::istringstream(line) >> name >> device >> key >> options;
    const bool same_uuid = !uuid.empty() && volumes::plain_id(device).find(uuid) != std::string::npos;
    if (!name.starts_with('#') && (name == settings.name || same_uuid) &&
        !is_in("noauto", split(options, ',')))
      return fail(ErrorCode::busy, fmt::format("/etc/crypttab opens volume {} at boot", name), 0,
                  "Remove that line, then run: " + distribution_value("rebuild-initramfs"));
  }
  return {};
}

class Luks : public sdk::Instance {
 public:
  static Result<std::unique_ptr<Luks>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context));
    return std::unique_ptr<Luks>(new Luks(host));
  }
  ~Luks() override { (void)terminate(); }

  static Result<std::string> preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    RETURN_IF_ERROR(sdk::installed(context, "cryptsetup", "cryptsetup"));
    RETURN_IF_ERROR(check_key_file(settings.key_file));
    RETURN_IF_ERROR(check_crypttab(settings, context.of_owner("Uuid")));
    if (context.of_owner("Device").empty()) return "";  // Only the owner can locate the header.
    const Status tested = test_key_on_standby(settings.key_file, context.of_owner("Headers"), settings.name);
    // The disk reports by itself that it is not attached.
    if (tested || tested.error().code == ErrorCode::not_found) return "";
    if (tested.error().code == ErrorCode::permission) return fail(tested.error());
    return "Cannot test the key on this node: " + tested.error().text();
  }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    HOLDFAST_TRY(const auto choice, configured_device(context));
    if (!context.provided("Identity", "physical-disk") &&
        !context.provided("IndirectIdentity", "physical-disk"))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot start '{}': it depends on no physical-disk", context.resource()), 0,
                  "Add its disk, mirror or volume group to Dependencies");
    const auto find_device = [&] { return storage::provided_device(context, choice.device); };
    HOLDFAST_TRY(const auto lower, storage::retry_while_udev_is_busy(host_, find_device));
    HOLDFAST_TRY(tested_key_, check_key_file(settings.key_file));
    key_result_ = {};
    device_ = lower.node;
    const KeepWaiting keep_waiting = host_.pending(fmt::format("Opening volume {}.", settings.name));
    HOLDFAST_TRY(const std::string uuid, mapping_uuid(settings, device_, keep_waiting));
    RETURN_IF_ERROR(volumes::remove_volumes(uuid, close_timeout, keep_waiting));  // from an earlier start
    RETURN_IF_ERROR(remember(uuid, settings.name));
    Status opened = open_with_key(settings.key_file, device_, settings.name, settings.timeout, keep_waiting);
    if (host_.cancelled()) {
      // A concurrent terminate may have found no volume yet, so the next one must search again.
      RETURN_IF_ERROR(remember(uuid, settings.name));
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    if (!opened) {
      opened.error().message = fmt::format("Cannot open {}: {}", device_, opened.error().message);
      return fail(opened.error());
    }
    const std::string mapped = "/dev/mapper/" + settings.name;
    host_.publish("Device", mapped);
    host_.publish("StackedDevice", mapped);
    host_.publish("Uuid", split(uuid, '-')[2]);
    host_.publish_if_set("Chosen", choice.record);
    host_.publish_if_set("Warning", lower.warning);
    publish_headers(context);
    return fmt::format("{} is open as {}.", device_, mapped);
  }

  Status review(const sdk::Context& context) {
    publish_headers(context);
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    HOLDFAST_TRY(const auto choice, configured_device(context));
    RETURN_IF_ERROR(storage::check_same_choice(context, choice));
    HOLDFAST_TRY(const std::string key, check_key_file(settings.key_file));
    if (key == tested_key_) return key_result_;
    key_result_ = open_with_key(settings.key_file, device_, "--test-passphrase", review_timeout,
                                [this] { return !host_.cancelled(); });
    if (key_result_ || key_result_.error().code == ErrorCode::permission) tested_key_ = key;
    return key_result_;
  }

  Status is_alive() override {
    const auto active = volumes::active_volumes(current_uuid());
    if (active.empty()) return fail(ErrorCode::not_found, "The encrypted volume is no longer open.");
    return volumes::check_not_cut_off(active, close_timeout);
  }

  Result<sdk::Ended> offline() override {
    RETURN_IF_ERROR(
        volumes::remove_volumes(current_uuid(), close_timeout, host_.pending("Closing the volume.")));
    forget();
    return sdk::Ended{};
  }

  Result<sdk::Ended> terminate() override {
    const Status closed = volumes::cut_off_volumes(current_uuid(), close_timeout);
    forget();
    return closed ? sdk::Ended{} : sdk::Ended{closed.error().text(), true};
  }

 private:
  explicit Luks(sdk::Host host) : host_(host) {}

  // With these locations, a standby can test its key without assembling the devices below the volume.
  void publish_headers(const sdk::Context& context) const {
    std::string headers;
    for (const auto& [identity, bytes] : storage::disk_offsets(context, device_))
      append_item(headers, "|", fmt::format("{}@{}", bytes, identity));
    host_.publish_if_set("Headers", headers);
  }

  Status remember(const std::string& uuid, const std::string& name) {
    const std::lock_guard lock(mutex_);
    uuid_ = uuid;
    name_ = name;
    return host_.record("luks", uuid);
  }
  void forget() {
    const std::lock_guard lock(mutex_);
    if (uuid_.empty()) return;
    // udev does not remove the device node, because cryptsetup has created it.
    if (const auto removed = run_program({"dmsetup", "mknodes", name_}, close_timeout); !removed)
      host_.warn(removed.error().text());
    host_.forget("luks", std::exchange(uuid_, ""));
  }
  std::string current_uuid() {
    const std::lock_guard lock(mutex_);
    return uuid_;
  }

  sdk::Host host_;
  // terminate() uses none of these.
  std::string device_;      // the encrypted device
  std::string tested_key_;  // the version of the key file that gave `key_result_`
  Status key_result_;

  std::mutex mutex_;
  std::string name_;
  std::string uuid_;  // empty while offline
};

}  // namespace
}  // namespace holdfast::luks

HOLDFAST_PLUGIN(holdfast::luks::Luks, "luks", "Opens a LUKS volume", 0)
