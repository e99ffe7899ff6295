// `holdfast group copy-config`: copies the ConfigFiles of a group from one node to its other possible owners.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"

namespace holdfast::cli::config_files {

struct Options {
  std::string group;
  std::string from;  // The owner, if empty.
  std::vector<std::string> ssh;
  bool force = false, dry_run = false;
};

int run(Context& context, const Options& options);

}  // namespace holdfast::cli::config_files
