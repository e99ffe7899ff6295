// Replica: this node's copy of the cluster database in SQLite (WAL, synchronous=FULL), for diagnosis,
// disaster recovery and for the addresses of the others before the cluster was joined; and the history of who
// changed what. It is not on the path of updates: writes run on a thread of its own, in order, as many as
// wait in one transaction; a full, slow or broken disk costs the copy, never the cluster.
// docs/internals/formats/replica.md.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/threads/thread_pool.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"
#include "proto/disk.pb.h"
#include "proto/wire.pb.h"

namespace holdfast {

class Replica {
 public:
  // `trouble` is called from the replica's thread, once for each kind of failure that lasts.
  Replica(std::string path, std::function<void(const std::string&)> trouble);
  ~Replica();  // writes what is queued

  // A committed update; `notices` say what it really changed. The values are taken from `tree` by the
  // caller's thread.
  void write(const core::Tree& tree, const wire::Update& update,
             const std::vector<core::ChangeNotice>& notices);
  // The tree came as a whole. What changed since the copy that was there becomes one entry of the history.
  void write_all(const core::Tree& tree, Sequence sequence, uint64_t epoch, uint64_t wall_time_ms);
  // The disk did not keep up, or failed: updates are not taken any more, and it is time to try the whole
  // tree.
  bool wants_all() const;

  // Reads the history on the replica's thread, and calls `done` there.
  void read_history(api::HistoryRequest request, std::function<void(Result<api::History>)> done);

  // What an earlier life stored: the tree, and the update and epoch up to which it is current. not_found:
  // nothing yet.
  // With a `root` only the keys at or below it, which is quick in a large database.
  static Result<disk::Checkpoint> load(const std::string& path, const std::string& root = {});
  static Result<core::Tree> load_tree(const std::string& path, const std::string& root = {});

 private:
  struct State;
  std::shared_ptr<State> state_;
  WorkerThread thread_{"replica"};
};

}  // namespace holdfast
