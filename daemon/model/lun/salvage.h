// Salvage: what the newest acknowledged state is, when something on the quorum LUN is damaged.
//
// A replay stops where the chain of records breaks. That is the torn tail of a crash, or a record that has
// rotted, with acknowledged updates behind it. Here all that the ring holds is looked at: the newest record
// is followed back, and whatever state reaches that chain leads to the end. Such a state is a checkpoint of
// the LUN, or the replica of this node (the archive). When none does, the answer is an error: never an older
// state.
#pragma once

#include <string>
#include <vector>

#include "model/lun/record.h"
#include "proto/disk.pb.h"

namespace holdfast::core {

struct Salvaged {
  disk::Checkpoint checkpoint;        // the state to begin with
  std::vector<wire::Update> updates;  // after it, in order
  LogCursor cursor;                   // behind the newest record
};

// Is there a whole record in `bytes`, which stand at place `place` of the ring, that is newer than `end`?
// Then the chain did not end there, but broke.
struct Search {
  bool newer = false;
  size_t judged_bytes = 0;  // a record that starts after these bytes may extend beyond `bytes`
};
Search search_newer(const std::string& bytes, uint64_t place, uint64_t ring_bytes, const LogCursor& end);

// `ring`: all of it. `checkpoints`: those that can be read; `archive` may be null. `logged`: the log held all
// updates up to this one. corrupt: no state leads to the newest record, or that is older than `logged`; the
// message says what is missing.
Result<Salvaged> salvage(const std::string& ring, uint64_t log_id,
                         const std::vector<disk::Checkpoint>& checkpoints, const disk::Checkpoint* archive,
                         uint64_t logged);

}  // namespace holdfast::core
