#include "core/checkpoint/checkpoint_manager.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "core/failover/group_state.h"
#include "core/log/layout.h"
#include "core/properties/fields.h"
#include "core/properties/property.h"

namespace holdfast::core {
namespace {

constexpr uint64_t chunk_bytes = 256 * 1024;  // the log and the beacon go between two of them
constexpr Duration try_again = Duration::seconds(1);
constexpr Duration send_again = Duration::seconds(5);
// A quorum LUN that does not answer must not keep a group from moving for ever: then its newest changes are
// lost.
constexpr Duration patience = Duration::seconds(20);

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
  local.obstacle = "its files cannot be restored, so it does not start: " + why;
  complain(resource, local, local.obstacle);
}

std::string CheckpointManager::obstacle(const std::string& resource) const {
  auto it = locals_.find(resource);
  return it == locals_.end() ? std::string() : it->second.obstacle;
}

bool CheckpointManager::may_start(const std::string& resource, Instant now) {
  if (paths_of(resource).empty()) return true;
  Local& local = locals_[resource];
  if (local.capturing || local.unstored) return false;
  const auto versions = versions_of(host_.database(), resource);
  if (versions.empty()) return true;
  if (local.files == Files::right) {
    if (local.version == versions.back().number) return true;
    local.files = Files::unknown;  // a person has chosen another one meanwhile
  }
  if (local.files != Files::unknown || now < local.read_at) return false;
  local.files = Files::reading;
  local.token = ++next_token_;
  local.version = versions.back().number;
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
  if (paths.empty() && local.paths.empty()) return;  // files may follow it from a later moment on
  local.files = Files::unknown;
  local.watched = runs ? 0 : local.token;
  local.token = ++next_token_;
  local.capturing = !runs && !paths.empty();
  local.paths = paths;
  if (local.capturing) {
    local.patience = now + patience;
    wake(local.patience);
  }
  host_.order_files({runs ? FileOrder::Kind::watch : FileOrder::Kind::end, resource, local.token, paths, {}});
}

// They were changed while it runs: what follows it from now on is captured at once. The file keeper forgets
// the capture before, since that one says nothing of these paths.
void CheckpointManager::follow_paths(const std::string& resource, Local& local) {
  const auto paths = paths_of(resource);
  if (!local.runs || paths == local.paths) return;
  local.paths = paths;
  local.token = ++next_token_;
  host_.order_files({FileOrder::Kind::forget, resource, local.token, {}, {}});
  if (!paths.empty()) host_.order_files({FileOrder::Kind::watch, resource, local.token, paths, {}});
}

void CheckpointManager::lost(const std::string& resource) {
  const auto local = locals_.extract(resource);
  if (!local || local.mapped().token == 0) return;  // the file keeper does not know it
  host_.order_files({FileOrder::Kind::forget, resource, ++next_token_, {}, {}});
}

void CheckpointManager::on_captured(FilesCaptured captured, Instant now) {
  auto it = locals_.find(captured.resource);
  if (it == locals_.end()) return;
  Local& local = it->second;
  // What was captured just before the resource ended may arrive only now. The last capture does not repeat
  // it.
  const bool just_before = local.capturing && captured.token == local.watched;
  if (captured.token != local.token && !just_before) return;
  if (captured.last) local.capturing = false;
  if (!captured.error.empty()) complain(captured.resource, local, captured.error);
  if (!captured.data.empty()) {
    wire::CheckpointPut put;
    put.set_resource(captured.resource);
    put.set_generation(local.generation);
    put.set_token(++next_token_);
    put.set_files(captured.files);
    put.set_data(std::move(captured.data));
    *put.mutable_paths() = {local.paths.begin(), local.paths.end()};
    local.unstored = std::move(put);
    local.patience = now + patience;
    wake(local.patience);
    send(*local.unstored, &local.send_at, now);
  }
  host_.files_changed();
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

bool CheckpointManager::is_named(const wire::CheckpointPut& put) const {
  const auto versions = versions_of(host_.database(), put.resource());
  return std::any_of(versions.begin(), versions.end(),
                     [&](const FileVersion& version) { return version.token == put.token(); });
}

bool CheckpointManager::is_free(const std::string& resource) const {
  const auto state = resource_state(host_.database(), resource, host_.members());
  return state == ResourceState::offline || state == ResourceState::failed;
}

void CheckpointManager::give(wire::CheckpointPut put, Instant now, std::function<void(const Status&)> done) {
  const std::string name = "resource '" + put.resource() + "'";
  const Extent region = host_.file_region();
  if (!host_.database().exists(resource_path(put.resource())))
    return done(fail(ErrorCode::not_found, "there is no " + name));
  if (put.data().empty()) return done(fail(ErrorCode::invalid_argument, "no files are given to " + name));
  if (!is_free(put.resource()))
    return done(fail(ErrorCode::busy, name + " uses its files", 0,
                     "take it offline first: 'holdfast resource offline " + put.resource() + "'"));
  if (region.size_bytes > 0 && !find_space(host_.database(), {}, region, put.data().size()))
    return done(fail(ErrorCode::full, "the quorum LUN has no room for the files of " + name, 0,
                     "CheckpointKeep says how many versions are kept"));
  put.set_token(++next_token_);
  given_.push_back({std::move(put), now + patience, {}, std::move(done)});
  follow_gifts(now);
}

void CheckpointManager::follow_gifts(Instant now) {
  for (size_t i = 0; i < given_.size();) {
    Given& given = given_[i];
    const bool named = is_named(given.put);
    if (!named && now < given.patience) {
      if (now >= given.send_at) send(given.put, &given.send_at, now);
      wake(std::min(given.send_at, given.patience));
      ++i;
      continue;
    }
    const auto done = std::move(given.done);
    const std::string name = given.put.resource();
    given_.erase(given_.begin() + static_cast<ptrdiff_t>(i));
    done(named ? Status()
               : fail(ErrorCode::timeout, "the files of resource '" + name + "' were not stored within 20 s",
                      0, "does the quorum LUN answer? See 'holdfast quorum status'"));
  }
}

void CheckpointManager::on_view() {
  ++life_;
  taken_.clear();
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
    if (local.unstored && is_named(*local.unstored)) {
      local.unstored.reset();
      local.problem.clear();
      host_.files_changed();
    }
    if (!local.unstored && !local.capturing) continue;
    if (!local.runs && now >= local.patience) {
      complain(resource, local,
               "what it changed last was not stored in time: the next start has an older state");
      local.unstored.reset();
      local.capturing = false;
      host_.files_changed();
      continue;
    }
    if (!local.runs) wake(local.patience);
    if (local.unstored && now >= local.send_at) send(*local.unstored, &local.send_at, now);
    if (local.unstored) wake(local.send_at);
  }
  follow_gifts(now);
}

// --- reading: any node ---

void CheckpointManager::read_on(std::shared_ptr<Reading> reading) {
  lane_.push([this, reading] { return read_job(reading); });
}

void CheckpointManager::read(const std::string& resource, uint64_t version,
                             std::function<void(Result<std::string>)> done) {
  if (const auto found = version_of(host_.database(), resource, version))
    return read_on(std::make_shared<Reading>(Reading{resource, 0, *found, std::move(done), {}}));
  done(fail(
      ErrorCode::not_found,
      "resource '" + resource + "' has no files" + (version ? " of version " + std::to_string(version) : ""),
      0, "'holdfast checkpoint list' shows what is kept"));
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
  if (problem.empty() && crc32c(reading->data.data(), reading->data.size()) != reading->version.crc)
    problem = "version " + std::to_string(reading->version.number) + " on the quorum LUN fails its checksum";
  read_done(*reading, problem);
}

// The resource that waits for it, if it still does.
CheckpointManager::Local* CheckpointManager::reader(const Reading& reading) {
  auto it = locals_.find(reading.resource);
  return it == locals_.end() || it->second.token != reading.token ? nullptr : &it->second;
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
  host_.order_files({FileOrder::Kind::restore, reading.resource, reading.token,
                     paths_covered(reading.version, paths_of(reading.resource)), std::move(reading.data)});
}

void CheckpointManager::on_restored(const FilesRestored& restored, Instant now) {
  auto it = locals_.find(restored.resource);
  if (it == locals_.end() || it->second.token != restored.token || it->second.files != Files::restoring)
    return;
  Local& local = it->second;
  if (restored.error.empty()) {
    local.files = Files::right;
    local.problem.clear();
    local.obstacle.clear();
    if (!restored.remark.empty())
      host_.event("CHECKPOINT", restored.resource, "", "restored", restored.remark);
  } else {
    cannot_restore(restored.resource, local, restored.error, now);
  }
  host_.files_changed();
}

// --- writing: the locker ---

bool CheckpointManager::may_store(NodeId from, const wire::CheckpointPut& put) const {
  const Tree& tree = host_.database();
  if (!put.given_by().empty()) return tree.exists(resource_path(put.resource())) && is_free(put.resource());
  const std::string group = group_path(tree.get(resource_path(put.resource()), resource::Group));
  return tree.get(group, group::Owner) == from.value &&
         tree.get(group, group::Generation) == put.generation();
}

void CheckpointManager::on_put(NodeId from, wire::CheckpointPut put) {
  const Tree& tree = host_.database();
  // Of a node that does not own it any more, or repeated.
  if (!host_.is_locker() || !may_store(from, put) || taken_.count(put.token()) || is_named(put)) return;
  std::vector<Extent> taken;
  for (const auto& [token, extent] : taken_) taken.push_back(extent);
  const auto place = find_space(tree, taken, host_.file_region(), put.data().size());
  if (!place) {
    host_.event("CHECKPOINT", put.resource(), "", "trouble",
                "the quorum LUN has no room for " + std::to_string(put.data().size() >> 10) +
                    " KiB more; CheckpointKeep says how many versions are kept");
    return;
  }
  taken_[put.token()] = {*place, put.data().size()};
  write_on(std::make_shared<Writing>(Writing{from, std::move(put), *place, 0}));
}

void CheckpointManager::forget(uint64_t token) {
  taken_.erase(token);
}

void CheckpointManager::write_on(std::shared_ptr<Writing> writing) {
  lane_.push([this, writing] { return write_job(writing); });
}

Task<void> CheckpointManager::write_job(std::shared_ptr<Writing> writing) {
  const uint64_t life = life_;
  if (!taken_.count(writing->put.token())) co_return;
  if (!host_.may_write_lun()) {
    forget(writing->put.token());
    co_return;
  }
  LunOp op;
  op.kind = LunOp::Kind::write;
  op.offset_bytes = writing->offset_bytes + writing->done_bytes;
  op.data = writing->put.data().substr(writing->done_bytes, chunk_bytes);
  op.data.resize(round_up_block(op.data.size()), '\0');
  op.deadline = lun_command_max;
  auto result = co_await lane_.run(std::move(op));
  if (life != life_) co_return;
  if (!result.ok()) {
    forget(writing->put.token());  // its owner sends it again
    co_return;
  }
  writing->done_bytes += chunk_bytes;
  if (writing->done_bytes < writing->put.data().size())
    write_on(writing);
  else
    name(*writing);
}

// From this update on it is the newest version.
void CheckpointManager::name(const Writing& writing) {
  const Tree& tree = host_.database();
  const auto& put = writing.put;
  const std::string key = resource_path(put.resource()), group = group_path(tree.get(key, resource::Group));
  if (!may_store(writing.from, put)) return forget(put.token());
  Edit edit;
  edit.require_key(key);
  if (put.given_by().empty()) {
    edit.require_equal(group, group::Owner, writing.from.value)
        .require_equal(group, group::Generation, put.generation());
  } else {  // it must not have started meanwhile
    for (const auto name : Names{resource::State, resource::StateGeneration})
      if (const Value* value = tree.find_value(key, name))
        edit.require_equal(key, name, *value);
      else
        edit.require_unset(key, name);
  }
  FileVersion version;
  version.place = {writing.offset_bytes, put.data().size()};
  version.crc = crc32c(put.data().data(), put.data().size());
  version.token = put.token();
  version.node = writing.from;
  version.wall_time_ms = host_.wall_time_ms();
  version.files = put.files();
  version.paths = {put.paths().begin(), put.paths().end()};
  add_version(tree, put.resource(), version, tree.get(key, resource::CheckpointKeep), &edit);
  const std::string given = put.given_by().empty() ? "" : ", given by " + put.given_by();
  host_.propose(edit.done(), "files of resource '" + put.resource() + "' are kept" + given,
                [this, token = put.token(), life = life_](const Status&) {
                  if (life == life_) forget(token);
                });
}

}  // namespace holdfast::core
