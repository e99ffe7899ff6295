// Commands on other nodes, by the ssh of whoever runs this one: he may do there what ssh lets him, and
// nothing that the cluster lends him.
#pragma once

#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

// ssh itself failed: nothing says what became of the command.
constexpr int ssh_failed = 255;

class Remote {
 public:
  // `options` are those of ssh_config(5): "User=root".
  Remote(Context& context, std::vector<std::string> options)
      : context_(context), options_(std::move(options)) {}

  // What starts `words` on that node, each as it is.
  std::vector<std::string> command(const std::string& node, const std::vector<std::string>& words) const;
  // What the shell script writes to stdout there; not what a login says before it.
  Result<std::string> ask(const std::string& node, const std::string& script, Duration limit) const;
  // ssh leads to the node of this name, and not to another machine that is called so.
  Status check(const std::string& node, const std::string& cluster_id) const;

 private:
  Context& context_;
  std::vector<std::string> options_;
};

}  // namespace holdfast::ops
