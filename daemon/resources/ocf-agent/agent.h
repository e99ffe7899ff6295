// An OCF resource agent that is installed on this node.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast::ocf {

struct Agent {
  std::string provider, type;  // "heartbeat", "IPaddr2"
  std::string path;            // its executable

  std::string name() const { return "ocf:" + provider + ":" + type; }

  // `text` is "ocf:PROVIDER:TYPE" or "PROVIDER:TYPE". not_found proposes the nearest one that there is.
  static Result<Agent> find(const std::string& text, const std::string& root);
};

// Where agents are: $OCF_ROOT, by default /usr/lib/ocf.
std::string ocf_root();

}  // namespace holdfast::ocf
