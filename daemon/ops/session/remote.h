// Runs commands on other nodes through the caller's ssh. The cluster grants no additional rights.
#pragma once

#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

// ssh itself failed, so the outcome of the command is unknown.
constexpr int ssh_failed = 255;

class Remote {
 public:
  // `options` are those of ssh_config(5): "User=root".
  Remote(Context& context, std::vector<std::string> options)
      : context_(context), options_(std::move(options)) {}

  // Returns the arguments that run `words` unchanged on that node.
  std::vector<std::string> command(const std::string& node, const std::vector<std::string>& words) const;
  // Returns the stdout of the script, without any login banner. The script reads `input`, which may be secret.
  Result<std::string> ask(const std::string& node, const std::string& script, Duration limit,
                          const std::string& input = {}) const;
  // Verifies that ssh reaches this cluster node, and not another machine with the same name.
  Status check(const std::string& node, const std::string& cluster_id) const;

 private:
  Context& context_;
  std::vector<std::string> options_;
};

}  // namespace holdfast::ops
