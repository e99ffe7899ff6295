// `holdfast setup` reads the facts of each host, derives a plan of commands from them, and runs the plan.
// It keeps no progress file: a repeat derives the remaining steps from new facts.
#pragma once

#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::setup {

// Answers on the terminal are stored here too.
struct Options {
  std::vector<std::string> hosts;
  std::string name;
  std::vector<std::string> networks;  // NAME=SUBNET
  std::vector<std::string> portals, targets;
  std::string chap_file;
  std::string package;  // A file with Holdfast, for the hosts that lack it.
  std::string quorum_disk;
  std::string witness_token;
  std::vector<std::string> data_disks;
  std::vector<std::string> properties;  // Name=Value
  std::vector<std::string> ssh;
  bool install = false, no_watchdog = false, no_fencing_test = false, keep_witnesses = false, force = false,
       dry_run = false;
};

int run_setup(ops::Context& context, const Options& options);

}  // namespace holdfast::setup
