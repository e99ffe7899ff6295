// Runs the helper programs that deliver alerts.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"

namespace holdfast::alerts {

// Every user can see `argv`, so secrets belong in the other members.
struct Command {
  std::vector<std::string> argv;
  std::map<std::string, std::string> environment = {};  // in addition to PATH and the proxy variables
  std::string input = {};
};

// Returns the output of the command. Fails if it exits with an error or runs for more than 30 s.
Result<std::string> run_command(const Command& command, const KeepWaiting& keep_waiting);

// Stores `content` as the file `name` in a new private directory in memory, calls `use` with that directory,
// and removes the directory.
Status with_private_file(const std::string& name, const std::string& content,
                         const std::function<Status(const std::string& directory)>& use);

// Quotes a value for a configuration file of curl or Net-SNMP.
std::string quoted_value(const std::string& value);
std::string replace_all(std::string text, std::string_view from, std::string_view to);

}  // namespace holdfast::alerts
