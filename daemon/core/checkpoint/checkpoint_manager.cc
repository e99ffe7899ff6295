#include "core/checkpoint/checkpoint_manager.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "core/log/majority_log.h"
#include "model/condition/holds.h"
#include "model/lun/layout.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr Duration try_again = Duration::seconds(1);
constexpr Duration send_again = Duration::seconds(5);
// An unresponsive quorum LUN must not block a move forever. After this time, the newest changes stay behind.
constexpr Duration time_limit = Duration::seconds(20);
constexpr Duration overdue_after = Duration::seconds(8);

// The number alone can repeat after the database was restored.
std::string version_id(const FileVersion& version) {
  return std::to_string(version.number) + "/" + std::to_string(version.token);
}

}  // namespace

uint64_t CheckpointManager::generation_of(const std::string& resource) const {
  const Tree& tree = host_.database();
  return tree.get(group_path(tree.get(resource_path(resource), resource::Group)), group::Generation);
}

void CheckpointManager::complain(const std::string& resource, Local& local, const std::string& problem) {
  if (local.problem == problem) return;
  local.problem = problem;
  host_.event("CHECKPOINT", resource, "", "trouble", problem);
}

void CheckpointManager::cannot_restore(const std::string& resource, Local& local, const std::string& why,
                                       Instant now) {
  local.files = Files::unknown;
  local.read_at = now + try_again;
  wake(local.read_at);
  local.readiness_problem = "Cannot restore the checkpointed files: " + to_utf8(why);
  complain(resource, local, local.readiness_problem);
}

std::string CheckpointManager::readiness_problem(const std::string& resource) const {
  auto it = locals_.find(resource);
  return it == locals_.end() ? std::string() : it->second.readiness_problem;
}

bool CheckpointManager::take_start_failure(const std::string& resource) {
  auto it = locals_.find(resource);
  return it != locals_.end() && std::exchange(it->second.start_failed, false);
}

bool CheckpointManager::may_start(const std::string& resource, Instant now) {
  if (paths_of(resource).empty()) return true;
  Local& local = locals_[resource];
  if (local.capturing || local.unstored) return false;
  const auto versions = versions_of(host_.database(), resource);
  if (versions.empty() || node_with_files(host_.database(), resource) == host_.self()) return true;
  if (local.files == Files::right) {
    if (local.version == version_id(versions.back())) return true;
    local.files = Files::unknown;  // An administrator has chosen another version.
  }
  if (local.files != Files::unknown || now < local.read_at) return false;
  local.files = Files::reading;
  local.token = ++next_token_;
  local.version = version_id(versions.back());
  read_on(std::make_shared<Reading>(Reading{resource, local.token, versions.back(), {}, {}}));
  return false;
}

bool CheckpointManager::may_leave(const std::string& resource) const {
  auto it = locals_.find(resource);
  return it == locals_.end() || (!it->second.capturing && !it->second.unstored);
}

void CheckpointManager::used(const std::string& resource, bool runs, Instant now) {
  const auto paths = paths_of(resource);
  Local& local = locals_[resource];
  local.runs = runs;
  local.generation = generation_of(resource);
  if (paths.empty() && local.paths.empty()) return;  // Paths may be added later.
  local.files = Files::unknown;
  local.watched = runs ? 0 : local.token;
  local.token = ++next_token_;
  local.stopping = local.capturing = !runs && !paths.empty();
  local.paths = paths;
  if (local.capturing) {
    local.time_limit = now + time_limit;
    wake(local.time_limit);
  }
  if (runs) return watch(resource, local);
  host_.order_files({FileOrder::Kind::end, resource, local.token, paths, {}});
}

void CheckpointManager::watch(const std::string& resource, Local& local) {
  FileOrder order{FileOrder::Kind::watch, resource, local.token, local.paths};
  if (const auto newest = version_of(host_.database(), resource, 0);
      newest && node_with_files(host_.database(), resource).is_none())
    order.covered = paths_covered(*newest, local.paths);
  local.capture_problem.reset();
  local.store_problem.clear();
  host_.order_files(std::move(order));
}

// Handles a change of the paths while the resource runs. The new paths are captured at once, and the previous
// capture is discarded.
void CheckpointManager::follow_paths(const std::string& resource, Local& local) {
  const auto paths = paths_of(resource);
  if (!local.runs || paths == local.paths) return;
  local.paths = paths;
  local.token = ++next_token_;
  host_.order_files({FileOrder::Kind::forget, resource, local.token, paths, {}});
  local.unstored.reset();
  local.capture_problem = local.store_problem = "";
  if (!paths.empty()) watch(resource, local);
}

void CheckpointManager::lost(const std::string& resource) {
  const auto local = locals_.extract(resource);
  if (!local || local.mapped().token == 0) return;  // No order was sent for it.
  host_.order_files({FileOrder::Kind::forget, resource, ++next_token_, {}, {}});
}

void CheckpointManager::deleted(const std::string& resource) {
  lost(resource);
  queued_.erase(resource);
  std::erase_if(taken_, [&](const auto& entry) { return entry.second.resource == resource; });
}

void CheckpointManager::on_captured(FilesCaptured captured, Instant now) {
  auto it = locals_.find(captured.resource);
  if (it == locals_.end()) return;
  Local& local = it->second;
  // A capture from just before the stop may arrive only now. The final capture does not repeat it.
  const bool just_before = local.capturing && captured.token == local.watched;
  if (captured.token != local.token && !just_before) return;
  if (captured.last) local.capturing = false;
  if (!captured.error.empty()) complain(captured.resource, local, to_utf8(captured.error));
  if (captured.unsaved) local.capture_problem = to_utf8(*captured.unsaved, 4096);
  if (captured.unsaved) local.unusable_paths = to_utf8(join(captured.unusable, "\n"), 32768);
  if (!captured.data.empty()) {
    wire::CheckpointPut put;
    put.set_resource(captured.resource);
    put.set_generation(local.generation);
    put.set_token(++next_token_);
    put.set_files(captured.files);
    put.set_data(std::move(captured.data));
    *put.mutable_paths() = {captured.covered.begin(), captured.covered.end()};
    if (!local.unstored) local.overdue_at = now + overdue_after;
    local.unstored = std::move(put);
    local.time_limit = now + time_limit;
    wake(local.time_limit);
    send(*local.unstored, &local.send_at, now);
  }
  follow_capture(captured.resource, local, now);
  host_.files_changed();
}

// A node that has never opened the quorum LUN does not know its size, and assumes that the capture fits.
bool CheckpointManager::can_fit(const wire::CheckpointPut& put) const {
  const Extent region = host_.file_region();
  return region.size_bytes == 0 || find_room(host_.database(), {}, region, put.resource(), put.data().size());
}

// Follows the last capture until it is stored, or until a stopped resource must no longer wait for it.
void CheckpointManager::follow_capture(const std::string& resource, Local& local, Instant now) {
  if (local.unstored && wanted_paths(*local.unstored).empty()) local.unstored.reset();
  if (const auto stored = local.unstored ? version_made_of(*local.unstored) : std::nullopt) {
    host_.order_files({.kind = FileOrder::Kind::stored,
                       .resource = resource,
                       .token = local.token,
                       .data = std::move(*local.unstored->mutable_data()),
                       .lineage = stored->lineage});
    local.unstored.reset();
    local.problem.clear();
    local.store_problem.clear();
    host_.files_changed();
  }
  if (!local.unstored && !local.stopping) return publish_capture(resource, local, now);
  const FileVersion newest = version_of(host_.database(), resource, 0).value_or(FileVersion{});
  // Files that change often always have a capture under way, so each new version counts as progress.
  if (std::exchange(local.newest, newest.number) != newest.number) {
    local.overdue_at = now + overdue_after;
    local.store_problem.clear();
  }
  // Only the locker knows the current size of the LUN.
  const bool refused = local.unstored && host_.is_locker() && !can_fit(*local.unstored);
  if (refused || (local.unstored && now >= local.overdue_at))
    local.store_problem = can_fit(*local.unstored) ? "the quorum is full or does not respond" : no_room;
  const bool settled = !local.capturing && (!local.unstored || refused);
  if (local.stopping && (settled || now >= local.time_limit)) {
    if (local.capturing) local.capture_problem = "the last capture did not finish within 20 s";
    if (local.unstored || !local.capture_problem.value_or("").empty()) {
      complain(resource, local,
               "The last changes were not stored. They stay on this node, and another node starts with the "
               "last stored version");
      host_.order_files({FileOrder::Kind::not_stored, resource, local.token, {}, {}, version_id(newest)});
    }
    local.unstored.reset();
    local.stopping = local.capturing = false;
    host_.files_changed();
  }
  if (local.stopping) wake(local.time_limit);
  if (local.unstored) {
    if (now >= local.send_at) send(*local.unstored, &local.send_at, now);
    wake(now < local.overdue_at ? std::min(local.overdue_at, local.send_at) : local.send_at);
  }
  publish_capture(resource, local, now);
}

// Writes the result of the last capture to the database, for the status and for `checkpoint add`.
void CheckpointManager::publish_capture(const std::string& resource, Local& local, Instant now) {
  if (!local.capture_problem) return;
  const Tree& tree = host_.database();
  const std::string problem = local.capture_problem->empty() ? local.store_problem : *local.capture_problem;
  if (capture_report(tree, resource, local.generation) == problem) {
    local.publish_at = {};
    return;
  }
  const std::string key = resource_path(resource), group = group_path(tree.get(key, resource::Group));
  const bool undecided = problem.empty() && local.unstored;
  if (undecided || tree.get(group, group::Owner) != host_.self().value ||
      generation_of(resource) != local.generation || local.paths != paths_of(resource))
    return;
  if (now < local.publish_at) return wake(local.publish_at);
  local.publish_at = now + try_again;
  wake(local.publish_at);  // repeats the report if the update fails
  if (!host_.ready()) return;
  Edit edit;
  edit.require_key(key)
      .require_equal(group, group::Generation, local.generation)
      .set(key, resource::CaptureGeneration, local.generation)
      .set(key, resource::CapturePaths, local.paths)
      .set(key, resource::CaptureProblem, problem);
  constexpr uint64_t level_of_problem_paths = 6;
  if (tree.get("cluster", cluster::FunctionalLevel) >= level_of_problem_paths)
    edit.set(key, resource::CaptureProblemPath, local.capture_problem->empty() ? "" : local.unusable_paths);
  host_.propose(edit.done(), fmt::format("result of capturing the files of resource '{}'", resource),
                [this](const Status&) { look_again(); });
}

void CheckpointManager::send(const wire::CheckpointPut& put, Instant* again, Instant now) {
  *again = now + send_again;
  wake(*again);
  if (!host_.ready()) return;
  if (host_.is_locker())
    on_put(host_.self(), put);
  else
    host_.send_to_locker(put);
}

std::optional<FileVersion> CheckpointManager::version_made_of(const wire::CheckpointPut& put) const {
  for (auto& version : versions_of(host_.database(), put.resource()))
    if (version.token == put.token()) return std::move(version);
  return std::nullopt;
}

std::vector<std::string> CheckpointManager::wanted_paths(const wire::CheckpointPut& put) const {
  auto paths = paths_covered({.paths = {put.paths().begin(), put.paths().end()}}, paths_of(put.resource()));
  std::ranges::sort(paths);
  return paths;
}

bool CheckpointManager::is_free(const std::string& resource) const {
  const auto state = resource_state(host_.database(), resource, host_.members());
  return state == ResourceState::offline || state == ResourceState::failed;
}

void CheckpointManager::give(wire::CheckpointPut put, Instant now, std::function<void(const Status&)> done) {
  const std::string name = "resource '" + put.resource() + "'";
  if (!host_.database().exists(resource_path(put.resource())))
    return done(fail(ErrorCode::not_found, fmt::format("Cannot store the files: there is no {}", name)));
  if (put.data().empty())
    return done(fail(ErrorCode::invalid_argument,
                     fmt::format("Cannot store the files of {}: the request is empty", name)));
  if (wanted_paths(put).empty())
    return done(fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot store the files: {} checkpoints none of their paths", name), 0,
        fmt::format("Add the paths first: holdfast checkpoint add {} PATH", shell_word(put.resource()))));
  if (!is_free(put.resource()))
    return done(fail(ErrorCode::busy,
                     fmt::format("Cannot store the files: {} is running and uses its files", name), 0,
                     fmt::format("Take the resource offline first: holdfast resource offline {}",
                                 shell_word(put.resource()))));
  if (!can_fit(put))
    return done(fail(ErrorCode::full,
                     fmt::format("Cannot store the files of {}: the quorum has no room", name), 0,
                     "Checkpoint fewer files. Show the space with: holdfast quorum status"));
  put.set_token(++next_token_);
  given_.push_back({std::move(put), now + time_limit, {}, std::move(done)});
  follow_gifts(now);
}

void CheckpointManager::follow_gifts(Instant now) {
  for (size_t i = 0; i < given_.size();) {
    Given& given = given_[i];
    const bool named = is_named(given.put);
    if (!named && now < given.time_limit) {
      if (now >= given.send_at) send(given.put, &given.send_at, now);
      wake(std::min(given.send_at, given.time_limit));
      ++i;
      continue;
    }
    const auto done = std::move(given.done);
    const std::string name = given.put.resource();
    given_.erase(given_.begin() + static_cast<ptrdiff_t>(i));
    done(named ? Status()
               : fail(ErrorCode::timeout,
                      fmt::format("The files of resource '{}' were not stored within 20 s", name), 0,
                      "Check the quorum with: holdfast quorum status"));
  }
}

void CheckpointManager::on_view() {
  ++life_;
  taken_.clear();
  queued_.clear();
  for (auto& [resource, local] : locals_) local.send_at = {};
  for (auto& given : given_) given.send_at = {};
  wake(Instant{1});
}

void CheckpointManager::on_time(Instant now) {
  if (now < wake_at_) return;
  wake_at_ = Instant::infinite();
  for (auto& [resource, local] : locals_) {
    follow_paths(resource, local);
    if (now < local.read_at)
      wake(local.read_at);
    else if (!std::exchange(local.read_at, {}).is_never())
      host_.files_changed();
    follow_capture(resource, local, now);
  }
  follow_gifts(now);
}

// --- reading: any node ---

void CheckpointManager::read_on(std::shared_ptr<Reading> reading) {
  MajorityLog* witnesses = host_.majority_log();
  if (witnesses == nullptr) return lane_.push([this, reading] { return read_job(reading); });
  witnesses->read_file(
      {reading->version.place, reading->version.crc}, [this, reading](Result<std::string> data) {
        const std::string problem =
            data ? "" : fmt::format("version {}: {}", reading->version.number, data.error().text());
        if (!data && data.error().code == ErrorCode::corrupt && !reading->done)
          return on_damaged(*reading, problem);
        if (data) reading->data = std::move(*data);
        read_done(*reading, problem);
      });
}

void CheckpointManager::read(const std::string& resource, uint64_t version,
                             std::function<void(Result<std::string>)> done) {
  if (const auto found = version_of(host_.database(), resource, version))
    return read_on(std::make_shared<Reading>(Reading{resource, 0, *found, std::move(done), {}}));
  done(fail(ErrorCode::not_found,
            fmt::format("Cannot read the checkpoint: resource '{}' has no files{}", resource,
                        version ? fmt::format(" of version {}", version) : ""),
            0, "List the versions with: holdfast checkpoint list"));
}

Task<void> CheckpointManager::read_job(std::shared_ptr<Reading> reading) {
  if (!reading->done && !reader(*reading)) co_return;
  const uint64_t size = reading->version.place.size_bytes;
  std::string problem;
  const bool open = co_await lane_.ensure_open(lun_open_max);
  if (open) {
    LunOp op;
    op.kind = LunOp::Kind::read;
    op.offset_bytes = reading->version.place.offset_bytes + reading->data.size();
    op.size_bytes = std::min(chunk_bytes, round_up_block(size) - reading->data.size());
    op.deadline = lun_command_max;
    auto result = co_await lane_.run(std::move(op));
    if (result.ok())
      reading->data += result.data;
    else
      problem = result.message;
  } else {
    problem = lane_.last_error;
  }
  if (problem.empty() && reading->data.size() < size) {
    read_on(reading);
    co_return;
  }
  reading->data.resize(std::min<uint64_t>(size, reading->data.size()));
  if (problem.empty() && crc32c(reading->data.data(), reading->data.size()) != reading->version.crc) {
    problem = fmt::format("version {} on the quorum LUN fails its checksum", reading->version.number);
    if (!reading->done) {
      on_damaged(*reading, problem);
      co_return;
    }
  }
  read_done(*reading, problem);
}

// Returns the resource that still waits for this read, or null.
CheckpointManager::Local* CheckpointManager::reader(const Reading& reading) {
  auto it = locals_.find(reading.resource);
  return it == locals_.end() || it->second.token != reading.token ? nullptr : &it->second;
}

// The node that captured the version still has its files, and stores them again. Any other node would start
// with older files, so its start fails and the group moves on.
void CheckpointManager::on_damaged(const Reading& reading, const std::string& problem) {
  Local* local = reader(reading);
  if (local == nullptr) return;
  if (reading.version.node == host_.self() && !reading.version.restored) {
    host_.order_files({FileOrder::Kind::forget, reading.resource, reading.token, {}, {}});
    local->files = Files::right;
    local->readiness_problem.clear();
    complain(reading.resource, *local,
             fmt::format("{}. Starting with the local files, from which that version was made", problem));
  } else {
    local->start_failed = true;
    cannot_restore(reading.resource, *local,
                   fmt::format("{}. Choose another version with 'holdfast checkpoint restore'{}", problem,
                               reading.version.restored
                                   ? ""
                                   : fmt::format(", or move the group to node '{}'",
                                                 node_name(host_.database(), reading.version.node))),
                   lane_.now());
  }
  host_.files_changed();
}

void CheckpointManager::read_done(Reading& reading, const std::string& problem) {
  if (reading.done) {
    problem.empty() ? reading.done(std::move(reading.data)) : reading.done(fail(ErrorCode::io, problem));
    return;
  }
  Local* local = reader(reading);
  if (!local) return;
  if (!problem.empty()) {
    cannot_restore(reading.resource, *local, problem, lane_.now());
    host_.files_changed();
    return;
  }
  local->files = Files::restoring;
  host_.order_files({FileOrder::Kind::restore,
                     reading.resource,
                     reading.token,
                     paths_covered(reading.version, paths_of(reading.resource)),
                     std::move(reading.data),
                     version_id(reading.version),
                     {},
                     reading.version.lineage});
}

void CheckpointManager::on_restored(const FilesRestored& restored, Instant now) {
  auto it = locals_.find(restored.resource);
  if (it == locals_.end() || it->second.token != restored.token || it->second.files != Files::restoring)
    return;
  Local& local = it->second;
  if (restored.error.empty()) {
    local.files = Files::right;
    local.problem.clear();
    local.readiness_problem.clear();
    local.start_failed = false;
    if (!restored.remark.empty())
      host_.event("CHECKPOINT", restored.resource, "", "restored", to_utf8(restored.remark));
  } else {
    local.start_failed = true;
    cannot_restore(restored.resource, local, restored.error, now);
  }
  host_.files_changed();
}

}  // namespace holdfast::core
