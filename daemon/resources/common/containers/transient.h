// Finds and removes the services that systemd-run creates. Such a service can exist without a process: it may
// have failed, or wait for a restart or a timer. The queries read only files, so they work while systemd hangs.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

struct TransientService {
  ino_t identity = 0;  // differs from that of an earlier service with the same name
  Duration created;    // on CLOCK_REALTIME
};

// Returns nothing if the service does not exist, or is not transient.
std::optional<TransientService> find_transient_service(const std::string& name);

// Returns the earliest `created` of a service that a process with this start time has requested.
Duration earliest_creation(uint64_t start_ticks);

// Returns the directory of the service's control group. Without processes, the result is a prediction.
std::string group_of_transient_service(const std::string& name);

// Stops any service and its transient triggers, without waiting. Fails if systemd hangs, or refuses for a
// transient service.
Status request_service_stop(const std::string& service);

// Frees the names of these services, so that systemd-run can create them again.
void remove_transient_services(const std::vector<std::string>& services);

}  // namespace holdfast::units
