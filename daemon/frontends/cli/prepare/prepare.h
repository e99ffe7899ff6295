// `holdfast group prepare`: creates the storage of a group, and moves the data of its service there.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"
#include "holdfast/client.h"

namespace holdfast::cli::prepare {

struct Options {
  std::string group;
  std::vector<std::string> parameters;  // "Name=Value"
  std::vector<std::string> ssh;
  bool move_data = false, undo = false, dry_run = false;
};

int run(Context& context, const Options& options);

// Implements --move-data and --undo.
Status move_data(Context& context, client::Client& client, const Options& options);

// Formats the empty disks of a group after a question, and mounts its file systems on this node. Returns the
// file systems as --json lists them.
Result<client::Json> mount_storage(Context& context, client::Client& client, const std::string& name);

std::string property_of(const api::ResourceStatus& resource, std::string_view name);
// Waits for the effect of the command.
Status send_command(const Context& context, client::Client& client, api::Command::Verb verb,
                    const std::string& object, const std::string& target = {});

}  // namespace holdfast::cli::prepare
