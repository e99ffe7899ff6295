#include "resources/common/systemd/latch.h"

#include <cstdint>
#include <cstdlib>
#include <functional>

#include "base/assert.h"
#include "resources/common/systemd/bus.h"

namespace holdfast::units {
namespace {

// Stops the cluster's service as soon as a shutdown begins, whatever is ordered after that service.
constexpr const char* shutdown_name = "holdfast-shutdown.service";
// By a signal. A stop job that ignores what is ordered after the service is ignored by what is ordered before
// it, too: network, disks and D-Bus would go while groups still move. Without ";" and "$", which
// systemd may read otherwise than it wrote them, at a daemon-reload. While no unit is latched, nothing keeps
// the service from ending before the signal: that is no failure.
constexpr const char* end_service =
    "systemctl kill --kill-who=main holdfastd.service && "
    "systemctl show --value -p MainPID holdfastd.service | grep -vx 0 | "
    "xargs -r tail -s 0.1 -f /dev/null --pid || "
    "systemctl show --value -p MainPID holdfastd.service | grep -qx 0";

int add_order(sd_bus_message* m, const char* property, const std::string& unit) {
  return sd_bus_message_append(m, "(sv)", property, "as", 1, unit.c_str());
}

int add_shutdown_properties(sd_bus_message* m) {
  int r = sd_bus_message_append(m, "(sv)(sv)(sv)(sv)(sv)(sv)", "IgnoreOnIsolate", "b", 1, "Description", "s",
                                "Move Holdfast groups away before the shutdown", "Type", "s", "oneshot",
                                "RemainAfterExit", "b", 1, "RefuseManualStop", "b", 1, "TimeoutStopUSec", "t",
                                UINT64_MAX);
  return r < 0 ? r
               : sd_bus_message_append(m, "(sv)", "ExecStop", "a(sasb)", 1, "/bin/sh", 3, "sh", "-c",
                                       end_service, 0);
}

// Starts a unit that has no file. already_exists: it was made before.
Status start_transient(const std::string& name, const std::function<int(sd_bus_message*)>& add_properties,
                       Duration limit) {
  return Bus::shared().manage(
      "StartTransientUnit",
      [&](sd_bus_message* m) {
        int r = sd_bus_message_append(m, "ss", name.c_str(), "replace");
        if (r >= 0) r = sd_bus_message_open_container(m, 'a', "(sv)");
        if (r >= 0) r = add_properties(m);
        if (r >= 0) r = sd_bus_message_close_container(m);
        return r < 0 ? r : sd_bus_message_append(m, "a(sa(sv))", 0);
      },
      limit);
}

Status follow_shutdowns(Duration limit) {
  auto made = start_transient(shutdown_name, add_shutdown_properties, limit);
  if (made || made.error().code != ErrorCode::already_exists) return made;
  return Bus::shared().begin_job("StartUnit", shutdown_name, "replace", limit).transform([](auto&&) {});
}

}  // namespace

std::string latch_name(const std::string& unit) {
  char* encoded = nullptr;
  HOLDFAST_ASSERT(sd_bus_path_encode("/holdfast", unit.c_str(), &encoded) >= 0);
  std::string name = "holdfast-" + std::string(encoded).substr(sizeof "/holdfast/" - 1) + ".slice";
  free(encoded);
  return name;
}

Status set_latch(const std::string& unit, Duration limit) {
  RETURN_IF_ERROR(follow_shutdowns(limit));
  const std::string what = fmt::format("Delay the shutdown of {} until Holdfast stops it", unit);
  auto made = start_transient(
      latch_name(unit),
      [&](sd_bus_message* m) {
        int r = sd_bus_message_append(m, "(sv)", "Description", "s", what.c_str());
        if (r >= 0) r = add_order(m, "After", unit);
        return r < 0 ? r : add_order(m, "Before", shutdown_name);
      },
      limit);
  if (!made && made.error().code == ErrorCode::already_exists) return {};
  return made;
}

Status lift_latch(const std::string& unit, Duration limit) {
  // Its order is what a shutdown waits for: this job ignores it.
  auto stopped = Bus::shared().begin_job("StopUnit", latch_name(unit), "ignore-dependencies", limit);
  if (!stopped && stopped.error().code != ErrorCode::not_found) return fail(stopped.error());
  return {};
}

}  // namespace holdfast::units
