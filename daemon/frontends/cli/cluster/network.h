// The `network` verbs. Each returns an ExitCode.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"

namespace holdfast::cli {

struct NetworkOptions {
  std::string name;
  std::vector<std::string> addresses;  // "NODE=ADDRESS"
  bool force = false;
};

int network_list(Context& context, const NetworkOptions& options);
int network_add(Context& context, const NetworkOptions& options);
int network_set(Context& context, const NetworkOptions& options);
int network_remove(Context& context, const NetworkOptions& options);

}  // namespace holdfast::cli
