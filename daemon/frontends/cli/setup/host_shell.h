// Runs the scripts of setup as root on a host: directly on this machine, and otherwise by ssh.
#pragma once

#include "base/process/process.h"
#include "frontends/cli/setup/facts.h"
#include "frontends/cli/setup/setup.h"

namespace holdfast::setup {

// Returns the whole output. An error means that the outcome is unknown.
// The script finishes even if setup is killed, and the next script on that host waits for it.
Result<ProgramOutcome> run_on_host(ops::Context& context, const Options& options, const std::string& host,
                                   const std::string& script, const std::string& input = {});
// Reads the facts of all hosts in parallel.
Result<Hosts> inspect_hosts(ops::Context& context, const Options& options);

}  // namespace holdfast::setup
