// Recovers the newest acknowledged state from a damaged quorum LUN.
//
// A replay stops where the chain of records breaks. The cause is either a torn write at the end, or a corrupt
// record that acknowledged updates follow. Salvage scans the whole ring and follows the chain back from the
// newest record. It then needs a state that connects to this chain: a checkpoint on the LUN, or this node's
// replica (the archive). Without such a state it fails. It never returns an older state.
#pragma once

#include <string>
#include <vector>

#include "model/lun/record.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

struct Salvaged {
  disk::Checkpoint checkpoint;        // the initial state
  std::vector<wire::Update> updates;  // the later updates, in order
  LogCursor cursor;                   // after the newest record
};

// Searches `bytes`, read from offset `place` of the ring, for an intact record that is newer than `end`. Such
// a record proves that the chain broke at `end`.
struct Search {
  bool newer = false;
  size_t judged_bytes = 0;  // a record that starts after these bytes may extend beyond `bytes`
};
Search search_newer(const std::string& bytes, uint64_t place, uint64_t ring_bytes, const LogCursor& end);

// Takes the whole ring and the readable checkpoints. `archive` may be null. The log is known to have
// contained all updates up to `logged`. Fails with `corrupt` if no state connects to the newest record, or if
// that record is older than `logged`.
Result<Salvaged> salvage(const std::string& ring, uint64_t log_id,
                         const std::vector<disk::Checkpoint>& checkpoints, const disk::Checkpoint* archive,
                         uint64_t logged);

}  // namespace holdfast::core
