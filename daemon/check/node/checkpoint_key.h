// The readiness check for checkpoint.key: can this node decrypt the stored files of a resource?
#pragma once

#include <map>
#include <string>
#include <vector>

#include "config/node_config.h"
#include "model/database/tree.h"
#include "model/state/readiness.h"
#include "proto/monitor.pb.h"

namespace holdfast {

// Only the stored data names its key, so the check reads each new version once, through the socket of the
// local holdfastd. An object belongs to one thread, which must not be the core's.
class CheckpointKeyCheck {
 public:
  using Versions = std::map<std::string, std::string>;  // identifies the newest version, by resource

  explicit CheckpointKeyCheck(const NodeConfig& config)
      : socket_(config.socket_path()), tls_dir_(config.tls_dir) {}

  // Returns the resources of `question` that would restore files before they start.
  static Versions versions_for(const core::Tree& tree, const monitor::Preflight& question);
  // Blocks for a few seconds at most. A resource whose files cannot be read now keeps its previous result.
  void add_problems(const Versions& versions, std::vector<core::ReadinessProblem>* problems);

 private:
  struct Checked {
    std::string version;
    uint64_t key_file = 0;  // its fingerprint
    std::string problem;
  };

  const std::string socket_, tls_dir_;
  std::map<std::string, Checked> checked_;  // by resource
};

// Returns the number of resources that have stored files.
uint64_t count_stored_files(const core::Tree& tree);
// Returns a number that changes with the key file.
uint64_t checkpoint_key_fingerprint(const std::string& tls_dir);

}  // namespace holdfast
