// The locales, files and version that a running service needs on each node. A command supplies the knowledge
// of the service. See docs/reference/service-needs.md.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "base/process/process.h"
#include "sdk/context.h"
#include "sdk/host.h"

namespace holdfast {

struct Need {
  std::string kind;    // "version", "locale", "user" or "file"
  std::string detail;  // one word for the hint: the package of a file, or the character set of a locale
  std::string value;
};
using ServiceNeeds = std::vector<Need>;

// Returns NeedsCommand, or else the installed script for this unit, or else an empty string.
std::string needs_command(const sdk::Context& context, const std::string& unit);

// Asks the service, whose oldest process is `pid`. Omits the files on shared disks. The error message is
// public. Its hint has the last output of the command, which may be secret. The code is `corrupt` if the
// service rejects its own configuration.
Result<ServiceNeeds> list_needs(const std::string& command, const std::string& unit, pid_t pid,
                                const KeepWaiting& keep_waiting);

struct Findings {
  std::vector<Error> problems;
  std::vector<std::string> notes;  // Differences that do no harm, and checks that could not run.
};
// Checks this node until `deadline`. The hints copy missing files from the node `source`.
Findings check_needs(const ServiceNeeds& needs, const std::string& command, const std::string& unit,
                     const std::string& source, Instant deadline);

// Keeps a service with unknown needs from counting as protected. An empty command ends that.
void announce_needs(const sdk::Host& host, const std::string& command, const std::string& unit);
void publish_needs(const sdk::Host& host, const std::string& command, const std::string& unit,
                   const ServiceNeeds& needs);
// In a preflight: returns the last published needs, unless the command or the unit has changed since.
ServiceNeeds needs_of_owner(const sdk::Context& context, const std::string& command, const std::string& unit);

}  // namespace holdfast
