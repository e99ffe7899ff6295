// PeerFile: where the other nodes are, for programs of this machine that need the cluster while its service
// is away (client/). Written on a thread of its own, since the disk may hang; what is not written makes them
// ask at older addresses.
#pragma once

#include <string>
#include <vector>

#include "base/threads/thread_pool.h"
#include "service/transport/transport.h"

namespace holdfast {

class PeerFile {
 public:
  explicit PeerFile(std::string path) : path_(std::move(path)), lane_("peer-file") {}
  void keep(const std::vector<PeerConfig>& peers);

 private:
  std::string path_, text_;
  WorkerThread lane_;
};

}  // namespace holdfast
