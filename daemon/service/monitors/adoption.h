// Finds the resource monitors that outlived the previous incarnation because the node is in maintenance
// (docs/internals/protocols/maintenance.md).
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/io/local_socket.h"
#include "proto/monitor.pb.h"

namespace holdfast {

// If this object is destroyed, the monitor waits for the next connection.
struct AdoptableMonitor {
  monitor::Handover handover;
  Descriptor socket;
  Descriptor process;  // a pidfd, because the monitor is not a child and its pid can be reused
  Descriptor gates;    // the grant of the write gates, if any
};

struct AdoptableMonitors {
  std::vector<AdoptableMonitor> monitors;
  std::vector<std::string> lost;  // a message for each monitor that cannot be adopted

  std::set<std::string> directories() const;
};

// Contacts the shared monitor of `state_dir` and all separate monitors. Blocks for at most `handover_max`.
// `fits` returns whether a monitor belongs to this node.
AdoptableMonitors find_adoptable_monitors(const std::string& state_dir,
                                          const std::function<bool(const monitor::Hello&)>& fits = {});

}  // namespace holdfast
