// Finds and removes the services that systemd-run creates. Such a service can exist without a process: it may
// have failed, or wait for a restart or a timer. The queries read only files, so they work while systemd hangs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::units {

bool is_transient_service(const std::string& name);

// Returns the directory of the control group that the service gets when it runs. Returns nothing unless the
// service was created after `since_ticks`, which is the start time of a process.
std::optional<std::string> group_of_transient_service(const std::string& name, uint64_t since_ticks);

// Returns the transient timer, path and socket units that start the service, followed by the service.
std::vector<std::string> with_triggers(const std::string& service);

// Frees the names of the transient services among `units`, so that systemd-run can create them again.
void remove_transient_services(const std::vector<std::string>& units);

}  // namespace holdfast::units
