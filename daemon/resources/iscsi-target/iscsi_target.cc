// Resource type iscsi-target: disks of the group, served to initiators by the kernel's own target. They see
// the same units on every node, and take a failover for a connection that broke.
#include <unistd.h>

#include <cerrno>
#include <mutex>

#include "base/process/process.h"
#include "base/system/distribution.h"
#include "lio.h"
#include "resources/common/storage/provided_device.h"
#include "resources/common/storage/udev_wait.h"
#include "sdk/plugin.h"
#include "sdk/preflight.h"
#include "units.h"

namespace holdfast::lio {
namespace {

constexpr Duration left_over_limit = Duration::milliseconds(10000);
constexpr Duration terminate_limit = Duration::milliseconds(2500);
constexpr Duration modprobe_limit = Duration::seconds(5);

struct Settings {
  Target target;
  Duration limit;
  storage::Choice volume;  // without LogicalUnits
  std::string warning;

  static Result<Settings> read(const sdk::Context& context) {
    Settings s;
    HOLDFAST_TRY(s.target.name, context.required("Target"));
    HOLDFAST_TRY(auto port, context.number("Port", 3260, 1, 65535));
    HOLDFAST_TRY(s.limit, context.milliseconds("CommandTimeout", 30000, 1000, 3600000));
    for (const auto& address : context.all_provided("Address", "ip-address"))
      s.target.portals.push_back(portal(address, port));
    auto units = context.list("LogicalUnits");
    if (units.empty()) {
      if (auto device = context.provided("Device")) units.push_back("0=" + *device);
    }
    HOLDFAST_TRY(s.target.units, parse_units(units, s.target.name));
    s.target.initiators = context.list("Initiators");
    if (s.target.initiators.empty())
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot start '{}': the property Initiators is not set", context.resource()), 0,
                  "List the names from /etc/iscsi/initiatorname.iscsi of the clients, or * to allow all");
    s.target.credentials_file = context.text("CredentialsFile");
    RETURN_IF_ERROR(check_words(s.target));
    if (s.target.initiators == std::vector<std::string>{"*"}) s.target.initiators.clear();
    return s;
  }
};

// Finds and verifies the devices, which only the owner can do.
Result<Settings> resolve(const sdk::Context& context) {
  HOLDFAST_TRY(Settings settings, Settings::read(context));
  Target& target = settings.target;
  const auto device = context.provided("Device");
  const bool serves_volume =
      context.provided("VolumeGroup") &&
      (!context.chosen().empty() || device == context.provided("Device", "volume-group"));
  if (serves_volume && context.list("LogicalUnits").empty()) {
    HOLDFAST_TRY(settings.volume, storage::choose_volume(context, "LogicalUnits=0"));
    HOLDFAST_TRY(target.units, parse_units({"0=" + settings.volume.device}, target.name));
  }
  if (target.portals.empty())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot start '{}': it depends on no ip-address", context.resource()), 0,
                "Add a virtual IP of the group to Dependencies");
  if (target.units.empty())
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot start '{}': it has no LogicalUnits and depends on no disk", context.resource()));
  for (auto& unit : settings.target.units) {
    HOLDFAST_TRY(const auto provided, storage::provided_device(context, unit.device));
    unit.device = provided.node;
    if (!provided.warning.empty()) settings.warning = provided.warning;
  }
  return settings;
}

class IscsiTarget : public sdk::Instance {
 public:
  static Result<std::unique_ptr<IscsiTarget>> open(sdk::Host host, const sdk::Context& context) {
    RETURN_IF_ERROR(Settings::read(context).transform([](auto&&) {}));
    return std::unique_ptr<IscsiTarget>(new IscsiTarget(host));
  }
  ~IscsiTarget() override { (void)terminate(); }

  Result<std::string> online(const sdk::Context& context, int*) override {
    HOLDFAST_TRY(const Settings settings,
                 storage::retry_while_udev_is_busy(host_, [&] { return resolve(context); }));
    host_.publish_if_set("Warning", settings.warning);
    host_.publish_if_set("Chosen", settings.volume.record);
    const Target& target = settings.target;
    // Of an attempt that ended half way.
    RETURN_IF_ERROR(end_target(target.name, left_over_limit,
                               host_.pending("Removing the remains of an earlier target.")));
    RETURN_IF_ERROR(host_.record("target", target.name));
    set_current(settings);
    auto started = start_target(target, settings.limit, host_.pending("Serving " + target.name + "."));
    if (host_.cancelled()) {
      // The terminate that ran beside this may have found nothing yet; the next one must look again.
      (void)host_.record("target", target.name);
      set_current(settings);
      return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
    }
    if (!started) return fail(started.error());
    host_.publish("Target", target.name);
    return fmt::format("{} is served at {}.", target.name, target.portals.front());
  }

  static Status preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    const std::string& credentials = settings.target.credentials_file;
    if (!credentials.empty() && access(credentials.c_str(), R_OK) != 0)
      return fail(ErrorCode::not_found, fmt::format("the credentials file {} is missing", credentials), errno,
                  sdk::how_to_copy(credentials));
    const auto module = run_program({"modprobe", "-n", "-q", "iscsi_target_mod"}, modprobe_limit);
    if (module && module->exit_code == 0) return {};
    return fail(ErrorCode::unsupported, "this kernel lacks the iSCSI target module iscsi_target_mod", 0,
                "Install and boot a full kernel: " + install_command("kernel"));
  }

  static Status review(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, resolve(context));
    return storage::check_same_choice(context, settings.volume);
  }

  Result<sdk::Ended> offline() override {
    const auto settings = current();
    return end(settings, settings.limit,
               host_.pending(fmt::format("Closing the sessions of {}.", settings.target.name)));
  }

  Result<sdk::Ended> terminate() override { return end(current(), terminate_limit, {}); }

  Status looks_alive() override { return check_target(current().target); }
  Status is_alive() override { return looks_alive(); }

 private:
  explicit IscsiTarget(sdk::Host host) : host_(host) {}

  Result<sdk::Ended> end(const Settings& settings, Duration limit, const KeepWaiting& keep_waiting) {
    if (settings.target.name.empty()) return sdk::Ended{};
    RETURN_IF_ERROR(end_target(settings.target.name, limit, keep_waiting));
    host_.forget("target", settings.target.name);
    set_current({});
    return sdk::Ended{};
  }

  Settings current() {
    std::lock_guard lock(mutex_);
    return settings_;
  }
  void set_current(const Settings& settings) {
    std::lock_guard lock(mutex_);
    settings_ = settings;
  }

  sdk::Host host_;
  std::mutex mutex_;   // guards what follows
  Settings settings_;  // without a name while it is offline
};

}  // namespace
}  // namespace holdfast::lio

HOLDFAST_PLUGIN(holdfast::lio::IscsiTarget, "iscsi-target", "Serves disks as an iSCSI target", 0)
