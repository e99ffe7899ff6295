#include "storage/replica/replica_file.h"

#include <sqlite3.h>

#include <algorithm>

#include <memory>
#include "model/lun/lineage.h"

namespace holdfast {
namespace {

constexpr char replica_disk_hint[] = "Check the local disk with: df -h /var/lib/holdfast; journalctl -k";

// History of the configuration, and of what applications keep.
enum Kind : int { configuration = 0, applications = 1, gaps = 2 };
constexpr size_t history_bytes_max[] = {32 << 20, 8 << 20, 1 << 20};
constexpr size_t answer_bytes_max = 2 << 20;
constexpr uint32_t entries_default = 100;

// Prepared statements are kept: this is one use of them.
struct Reset {
  void operator()(sqlite3_stmt* statement) const { sqlite3_reset(statement); }
};
using Statement = std::unique_ptr<sqlite3_stmt, Reset>;

void bind(sqlite3_stmt* statement, int at, const std::string& text, bool blob) {
  const int size = static_cast<int>(text.size());
  if (blob)
    sqlite3_bind_blob(statement, at, text.data(), size, SQLITE_TRANSIENT);
  else
    sqlite3_bind_text(statement, at, text.data(), size, SQLITE_TRANSIENT);
}
void bind(sqlite3_stmt* statement, int at, uint64_t number) {
  sqlite3_bind_int64(statement, at, static_cast<int64_t>(number));
}

// Another file would do better: not so where the disk is full or read-only.
bool is_the_file(int extended_code) {
  switch (extended_code) {
    case SQLITE_IOERR_READ:  // a bad sector
    case SQLITE_IOERR_SHORT_READ:
      return true;
    default:
      break;
  }
  const int code = extended_code & 0xff;
  return code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_ERROR;  // the last: other tables
}

bool concerns(const tree::PastUpdate& update, const std::string& prefix) {
  for (const auto& change : update.changes())
    if (core::at_or_below(change.key(), prefix)) return true;
  return false;
}

}  // namespace

ReplicaFile::~ReplicaFile() {
  for (const auto& [sql, statement] : prepared_) sqlite3_finalize(statement);
  sqlite3_close(handle_);
}

std::unexpected<Error> ReplicaFile::failed() const {
  return fail(
      is_the_file(sqlite3_extended_errcode(handle_)) ? ErrorCode::corrupt : ErrorCode::io,
      fmt::format("Cannot access the local replica of the cluster database: {}", sqlite3_errmsg(handle_)), 0,
      replica_disk_hint);
}

Status ReplicaFile::run(const char* sql) {
  if (sqlite3_exec(handle_, sql, nullptr, nullptr, nullptr) != SQLITE_OK) return failed();
  return {};
}

Result<sqlite3_stmt*> ReplicaFile::prepare(const char* sql) {
  sqlite3_stmt*& statement = prepared_[sql];
  if (!statement && sqlite3_prepare_v2(handle_, sql, -1, &statement, nullptr) != SQLITE_OK) return failed();
  return statement;
}

Status ReplicaFile::step_once(sqlite3_stmt* statement) {
  if (sqlite3_step(statement) != SQLITE_DONE) return failed();
  return {};
}

Status ReplicaFile::open(const std::string& path) {
  if (sqlite3_open(path.c_str(), &handle_) != SQLITE_OK)
    return fail(ErrorCode::io,
                fmt::format("Cannot open the local replica of the cluster database, {}: {}", path,
                            sqlite3_errmsg(handle_)),
                0, replica_disk_hint);
  sqlite3_busy_timeout(handle_, 2000);
  RETURN_IF_ERROR(run("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL;"));
  return run(
      "CREATE TABLE IF NOT EXISTS keys(path TEXT PRIMARY KEY, data BLOB) WITHOUT ROWID;"
      "CREATE TABLE IF NOT EXISTS meta(name TEXT PRIMARY KEY, value INTEGER) WITHOUT ROWID;"
      "CREATE TABLE IF NOT EXISTS history(kind INTEGER, sequence INTEGER, data BLOB, PRIMARY KEY(kind, "
      "sequence)) "
      "WITHOUT ROWID;");
}

Status ReplicaFile::begin() {
  return run("BEGIN IMMEDIATE");
}
Status ReplicaFile::commit() {
  return run("COMMIT");
}
void ReplicaFile::rollback() {
  (void)run("ROLLBACK");  // of what has failed already
}

Status ReplicaFile::put(const std::string& path, const std::string& data) {
  HOLDFAST_TRY(auto* raw, prepare(data.empty() ? "DELETE FROM keys WHERE path=?1"
                                               : "INSERT OR REPLACE INTO keys(path,data) VALUES(?1,?2)"));
  const Statement statement(raw);
  bind(raw, 1, path, false);
  if (!data.empty()) bind(raw, 2, data, true);
  return step_once(raw);
}

Result<std::optional<uint64_t>> ReplicaFile::meta(const std::string& name) {
  HOLDFAST_TRY(auto* raw, prepare("SELECT value FROM meta WHERE name=?1"));
  const Statement statement(raw);
  bind(raw, 1, name, false);
  const int code = sqlite3_step(raw);
  if (code == SQLITE_ROW) return std::optional(static_cast<uint64_t>(sqlite3_column_int64(raw, 0)));
  if (code != SQLITE_DONE) return failed();
  return std::optional<uint64_t>();
}

Status ReplicaFile::set_meta(const std::string& name, uint64_t value) {
  HOLDFAST_TRY(auto* raw, prepare("INSERT OR REPLACE INTO meta VALUES(?1,?2)"));
  const Statement statement(raw);
  bind(raw, 1, name, false);
  bind(raw, 2, value);
  return step_once(raw);
}

Status ReplicaFile::set_sequence(Sequence sequence, uint64_t epoch) {
  RETURN_IF_ERROR(set_meta("epoch", epoch));
  return set_meta("sequence", sequence.value);
}

Status ReplicaFile::add(const core::Past& past) {
  if (past.configuration) RETURN_IF_ERROR(add(configuration, *past.configuration));
  if (past.applications) RETURN_IF_ERROR(add(applications, *past.applications));
  return {};
}

Status ReplicaFile::add(int kind, const tree::PastUpdate& update) {
  HOLDFAST_TRY(auto* raw, prepare("INSERT OR REPLACE INTO history VALUES(?1,?2,?3)"));
  const Statement statement(raw);
  const std::string data = update.SerializeAsString();
  bind(raw, 1, static_cast<uint64_t>(kind));
  bind(raw, 2, update.sequence());
  bind(raw, 3, data, true);
  RETURN_IF_ERROR(step_once(raw));
  unshortened_[kind] += data.size();
  return unshortened_[kind] > history_bytes_max[kind] / 8 ? shorten(kind) : Status{};
}

// Forgets the oldest, beyond what the history may hold.
Status ReplicaFile::shorten(int kind) {
  unshortened_[kind] = 0;
  HOLDFAST_TRY(auto* raw,
               prepare("SELECT sequence, LENGTH(data) FROM history WHERE kind=?1 ORDER BY sequence DESC"));
  Statement statement(raw);
  bind(raw, 1, static_cast<uint64_t>(kind));
  size_t bytes = 0;
  int code;
  while ((code = sqlite3_step(raw)) == SQLITE_ROW) {
    bytes += static_cast<size_t>(sqlite3_column_int64(raw, 1));
    if (bytes <= history_bytes_max[kind]) continue;
    const auto forgotten = static_cast<uint64_t>(sqlite3_column_int64(raw, 0));
    statement.reset();
    HOLDFAST_TRY(auto* remove, prepare("DELETE FROM history WHERE kind=?1 AND sequence<=?2"));
    statement.reset(remove);
    bind(remove, 1, static_cast<uint64_t>(kind));
    bind(remove, 2, forgotten);
    RETURN_IF_ERROR(step_once(remove));
    return set_meta("since" + std::to_string(kind), forgotten);
  }
  if (code != SQLITE_DONE) return failed();
  return {};
}

// Visits the newest entry first.
Status ReplicaFile::visit_after(int kind, Sequence sequence,
                                const std::function<void(const tree::PastUpdate&)>& visit) {
  api::HistoryRequest wanted;
  wanted.set_after(sequence.value);
  for (;;) {
    HOLDFAST_TRY(const api::History page, read_entries(kind, wanted));
    for (const auto& entry : page.updates()) visit(entry);
    if (!page.more()) return {};
    wanted.set_before(page.updates().rbegin()->sequence());
  }
}

Result<uint64_t> ReplicaFile::last_shared_update(
    const std::vector<std::pair<std::string, std::string>>& keys) {
  HOLDFAST_TRY(const auto stored, read(std::string(core::start_markers_key)));
  tree::Tree markers;
  for (const auto& [path, data] : keys)
    if (core::parent_path(path) == core::start_markers_key && !markers.add_keys()->ParseFromString(data))
      markers.mutable_keys()->RemoveLast();
  core::Tree own;
  core::Tree other;
  RETURN_IF_ERROR(own.load(stored.tree()));
  RETURN_IF_ERROR(other.load(markers));
  return core::last_shared_update(own, other).value_or(INT64_MAX);
}

// Makes the history end at `sequence`, whose database is `keys`. The stored keys are still those of `known`.
Status ReplicaFile::move_history(uint64_t known, const std::vector<std::pair<std::string, std::string>>& keys,
                                 Sequence sequence, uint64_t wall_time_ms) {
  // Later entries go: the cluster repeats these updates from its checkpoint, or has discarded them.
  HOLDFAST_TRY(const uint64_t shared, last_shared_update(keys));
  const Sequence last_kept{std::min(sequence.value, shared)};
  uint64_t first_missed = std::min(known, shared) + 1;
  for (const int kind : {gaps, configuration, applications})
    RETURN_IF_ERROR(visit_after(kind, last_kept, [&](const tree::PastUpdate& entry) {
      const auto gap = core::gap_of(entry);
      if (!gap || gap->first() > last_kept.value) return;
      first_missed = gap->first();
      wall_time_ms = gap->wall_time_ms();
    }));
  const std::string forget_later = fmt::format("DELETE FROM history WHERE sequence>{}", last_kept.value);
  if (first_missed > sequence.value) return run(forget_later.c_str());

  tree::Tree proto;
  for (const auto& [path, data] : keys)
    if (!proto.add_keys()->ParseFromString(data))
      return fail(ErrorCode::internal,
                  "Cannot write the local replica of the cluster database: a database key is malformed", 0,
                  "holdfastd rebuilds the replica when this node joins the cluster again");
  core::Tree now;
  RETURN_IF_ERROR(now.load(proto));
  HOLDFAST_TRY(const auto stored, read());
  core::Tree before;
  RETURN_IF_ERROR(before.load(stored.tree()));
  for (const int kind : {configuration, applications})
    RETURN_IF_ERROR(visit_after(kind, last_kept,
                                [&](const tree::PastUpdate& entry) { core::take_back(entry, &before); }));
  RETURN_IF_ERROR(run(forget_later.c_str()));

  tree::PastUpdate gap;
  gap.set_sequence(sequence.value);
  gap.set_wall_time_ms(wall_time_ms);
  gap.set_cause(core::gap_cause(first_missed, sequence.value));
  gap.set_several(true);
  gap.set_first(first_missed);
  RETURN_IF_ERROR(add(core::past_of_gap(gap, before, now)));
  // The missed updates may have undone each other, which leaves no entry above.
  return add(gaps, gap);
}

Status ReplicaFile::replace(const std::vector<std::pair<std::string, std::string>>& keys, Sequence sequence,
                            uint64_t epoch, uint64_t wall_time_ms) {
  HOLDFAST_TRY(const auto known, meta("sequence"));
  if (!known) {
    for (int kind : {configuration, applications})
      RETURN_IF_ERROR(set_meta("since" + std::to_string(kind), sequence.value));
  } else {
    RETURN_IF_ERROR(move_history(*known, keys, sequence, wall_time_ms));
    // A rebuild can go back to before the start of this history.
    for (const int kind : {configuration, applications}) {
      HOLDFAST_TRY(const auto since, meta("since" + std::to_string(kind)));
      if (since > sequence.value) RETURN_IF_ERROR(set_meta("since" + std::to_string(kind), sequence.value));
    }
  }
  RETURN_IF_ERROR(run("DELETE FROM keys"));
  for (const auto& [path, data] : keys) RETURN_IF_ERROR(put(path, data));
  return set_sequence(sequence, epoch);
}

Result<disk::Checkpoint> ReplicaFile::read(const std::string& root) {
  HOLDFAST_TRY(const auto sequence, meta("sequence"));
  if (!sequence)
    return fail(ErrorCode::not_found,
                "Cannot read the local replica of the cluster database: the replica is empty");
  HOLDFAST_TRY(const auto epoch, meta("epoch"));
  disk::Checkpoint out;
  out.set_sequence(*sequence);
  out.set_last_epoch(epoch.value_or(0));
  // '0' is the character behind '/'.
  HOLDFAST_TRY(auto* raw, prepare(root.empty() ? "SELECT data FROM keys ORDER BY path"
                                               : "SELECT data FROM keys WHERE path=?1 OR (path>?1||'/' AND "
                                                 "path<?1||'0') ORDER BY path"));
  const Statement statement(raw);
  if (!root.empty()) bind(raw, 1, root, false);
  int code;
  while ((code = sqlite3_step(raw)) == SQLITE_ROW)
    if (!out.mutable_tree()->add_keys()->ParseFromArray(sqlite3_column_blob(raw, 0),
                                                        sqlite3_column_bytes(raw, 0)))
      return fail(ErrorCode::corrupt,
                  "Cannot read the local replica of the cluster database: a database key is malformed", 0,
                  "holdfastd rebuilds the replica when this node joins the cluster again");
  if (code != SQLITE_DONE) return failed();
  return out;
}

Result<api::History> ReplicaFile::read_history(const api::HistoryRequest& request, Sequence newest) {
  HOLDFAST_TRY(api::History out,
               read_entries(request.applications() ? applications : configuration, request));
  HOLDFAST_TRY(const auto written, meta("sequence"));
  if (written.value_or(0) < newest.value) {
    api::HistoryGap* gap = out.add_gaps();
    gap->set_first(written.value_or(0) + 1);
    gap->set_last(newest.value);
    out.set_since(newest.value);
  }
  api::HistoryRequest all_later;
  all_later.set_after(request.after());
  all_later.set_limit(INT32_MAX);
  HOLDFAST_TRY(const api::History missed, read_entries(gaps, all_later));
  for (const auto& entry : missed.updates())
    if (auto gap = core::gap_of(entry)) *out.add_gaps() = std::move(*gap);
  out.set_since(
      std::max({out.since(), missed.since(), missed.more() ? missed.updates().rbegin()->sequence() : 0}));
  return out;
}

Result<api::History> ReplicaFile::read_entries(int kind, const api::HistoryRequest& request) {
  HOLDFAST_TRY(auto* raw, prepare("SELECT data FROM history WHERE kind=?1 AND sequence>?2 AND sequence<?3 "
                                  "ORDER BY sequence DESC"));
  const Statement statement(raw);
  bind(raw, 1, static_cast<uint64_t>(kind));
  bind(raw, 2, request.after());
  bind(raw, 3, request.before() ? request.before() : uint64_t{INT64_MAX});
  const int limit = static_cast<int>(request.limit() ? request.limit() : entries_default);
  api::History out;
  size_t bytes = 0;
  int code;
  while ((code = sqlite3_step(raw)) == SQLITE_ROW) {
    tree::PastUpdate update;
    if (!update.ParseFromArray(sqlite3_column_blob(raw, 0), sqlite3_column_bytes(raw, 0)))
      return fail(ErrorCode::corrupt,
                  "Cannot read the change history: an entry in the local replica is damaged", 0,
                  "Ask another node with: holdfast --node NAME log");
    if (kind != gaps && !concerns(update, request.prefix())) continue;
    bytes += static_cast<size_t>(sqlite3_column_bytes(raw, 0));
    if (out.updates_size() == limit || (bytes > answer_bytes_max && out.updates_size() > 0)) {
      out.set_more(true);
      break;
    }
    *out.add_updates() = std::move(update);
  }
  if (code != SQLITE_DONE && code != SQLITE_ROW) return failed();
  HOLDFAST_TRY(const auto since, meta("since" + std::to_string(kind)));
  out.set_since(since.value_or(0));
  return out;
}

}  // namespace holdfast
