// The database of a new cluster, which becomes the first checkpoint on the quorum LUN.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::core {

struct InitialCluster {
  std::string cluster_id;
  std::string cluster_name;
  uint32_t functional_level = 0;
  // The first node; it gets id 1.
  std::string node_name;
  std::vector<std::string> addresses;  // "network=address"
  uint16_t port = 0;                   // 0: the default
  std::string fingerprint;             // SHA-256 of its certificate, may be empty in tests
  std::string time_zone;               // POSIX rule; empty: UTC
};

// Returns update 1, which must be applied to an empty tree.
Transaction initial_database(const InitialCluster& cluster);
// Fails with `invalid_argument` for an invalid name, address or functional level. Call it before
// initial_database().
Status check_initial_cluster(const InitialCluster& cluster);

}  // namespace holdfast::core
