// ReplicaFile: the SQLite file of a replica. Of the replica's thread only. docs/internals/formats/replica.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "model/configuration/past.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"
#include "proto/disk.pb.h"

struct sqlite3;
struct sqlite3_stmt;

namespace holdfast {

class ReplicaFile {
 public:
  ReplicaFile() = default;
  ReplicaFile(const ReplicaFile&) = delete;
  ReplicaFile& operator=(const ReplicaFile&) = delete;
  ~ReplicaFile();
  Status open(const std::string& path);

  Status begin();
  Status commit();
  void rollback();

  // A serialised tree::Key; empty: the key was deleted.
  Status put(const std::string& path, const std::string& data);
  Status set_sequence(Sequence sequence, uint64_t epoch);
  Status add(const core::Past& past);
  // Exchanges everything. When the copy was older, what changed meanwhile becomes one entry of the history.
  Status replace(const std::vector<std::pair<std::string, std::string>>& keys, Sequence sequence,
                 uint64_t epoch, uint64_t wall_time_ms);

  // The keys at or below `root`; of everything without one. not_found: nothing was written yet.
  Result<disk::Checkpoint> read(const std::string& root = {});
  // The updates up to `newest` that the file lacks, because writes have failed, are a gap of unknown effect.
  Result<api::History> read_history(const api::HistoryRequest& request, Sequence newest = {});

 private:
  Status run(const char* sql);
  Result<sqlite3_stmt*> prepare(const char* sql);  // a literal: it is prepared once
  Status step_once(sqlite3_stmt* statement);
  Status add(int kind, const tree::PastUpdate& update);
  Status shorten(int kind);
  Status visit_after(int kind, Sequence sequence, const std::function<void(const tree::PastUpdate&)>& visit);
  Result<uint64_t> last_shared_update(const std::vector<std::pair<std::string, std::string>>& keys);
  Status move_history(uint64_t known, const std::vector<std::pair<std::string, std::string>>& keys,
                      Sequence sequence, uint64_t wall_time_ms);
  Result<api::History> read_entries(int kind, const api::HistoryRequest& request);
  Result<std::optional<uint64_t>> meta(const std::string& name);
  Status set_meta(const std::string& name, uint64_t value);
  std::unexpected<Error> failed() const;

  sqlite3* handle_ = nullptr;
  std::map<const char*, sqlite3_stmt*> prepared_;
  size_t unshortened_[3] = {};  // bytes of each kind that came since it was last cut
};

}  // namespace holdfast
