// The locker's part of CheckpointManager: writes captures to the quorum LUN and names them as versions.
#include <utility>

#include "base/crc32c.h"
#include "core/checkpoint/checkpoint_manager.h"
#include "core/log/majority_log.h"
#include "model/lun/layout.h"
#include "model/properties/fields.h"

namespace holdfast::core {

bool CheckpointManager::may_store(NodeId from, const wire::CheckpointPut& put) const {
  const Tree& tree = host_.database();
  if (wanted_paths(put).empty()) return false;
  if (!put.given_by().empty()) return is_free(put.resource());
  const std::string group = group_path(tree.get(resource_path(put.resource()), resource::Group));
  return tree.get(group, group::Owner) == from.value &&
         tree.get(group, group::Generation) == put.generation();
}

void CheckpointManager::on_put(NodeId from, wire::CheckpointPut put) {
  const Tree& tree = host_.database();
  // Ignore a repeated request, or one from a former owner.
  if (!host_.is_locker() || !may_store(from, put) || taken_.count(put.token()) || is_named(put)) return;
  std::vector<Extent> taken;
  for (const auto& [token, other] : taken_) {
    // One capture of a resource at a time: a small capture must not overtake an older large capture.
    if (other.resource == put.resource()) {
      queued_[other.resource] = {from, std::move(put)};
      return;
    }
    taken.push_back(other.place);
  }
  const auto room = find_room(tree, taken, host_.file_region(), put.resource(), put.data().size());
  if (!room) {
    host_.event("CHECKPOINT", put.resource(), "", "trouble",
                fmt::format("Cannot store {} KiB of files: {}", put.data().size() >> 10, no_room));
    return;
  }
  taken_[put.token()] = {{room->offset_bytes, put.data().size()}, put.resource()};
  auto writing = std::make_shared<Writing>(Writing{from, std::move(put), room->offset_bytes, 0});
  room->dropped_keys.empty() ? write_on(writing) : drop_versions(*room, writing);
}

// The space may be written only after the update has committed (CP2). The capture then starts over, because
// a `checkpoint restore` may have claimed that space first.
void CheckpointManager::drop_versions(const Room& room, std::shared_ptr<Writing> writing) {
  Edit edit;
  for (const auto& key : room.dropped_keys) edit.require_key(key).remove(key);
  host_.propose(
      edit.done(),
      fmt::format("older versions are dropped to make room for resource '{}'", writing->put.resource()),
      [this, writing, life = life_](const Status& dropped) {
        if (life != life_) return;
        const uint64_t token = writing->put.token();
        const std::string resource = writing->put.resource();
        if (dropped) queued_.try_emplace(resource, std::move(*writing));
        forget(token);
      });
}

void CheckpointManager::forget(uint64_t token) {
  const auto taken = taken_.extract(token);
  if (!taken) return;
  if (auto next = queued_.extract(taken.mapped().resource))
    on_put(next.mapped().from, std::move(next.mapped().put));
}

void CheckpointManager::write_on(std::shared_ptr<Writing> writing) {
  MajorityLog* witnesses = host_.majority_log();
  if (witnesses == nullptr) return lane_.push([this, writing] { return write_job(writing); });
  // During a recovery, a pending update may already name the space. The owner sends the capture again.
  if (!host_.ready()) return forget(writing->put.token());
  witnesses->write_file(writing->offset_bytes, writing->put.data(), [this, writing](const Status& written) {
    written ? name(*writing) : forget(writing->put.token());
  });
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
    forget(writing->put.token());  // The owner sends it again.
    co_return;
  }
  writing->done_bytes += chunk_bytes;
  if (writing->done_bytes < writing->put.data().size())
    write_on(writing);
  else
    name(*writing);
}

// Proposes the update that makes the capture the newest version.
void CheckpointManager::name(const Writing& writing) {
  const Tree& tree = host_.database();
  const auto& put = writing.put;
  const std::string key = resource_path(put.resource()), group = group_path(tree.get(key, resource::Group));
  if (!taken_.contains(put.token()) || !may_store(writing.from, put)) return forget(put.token());
  Edit edit;
  edit.require_equal(key, resource::CheckpointFiles, tree.get(key, resource::CheckpointFiles));
  if (put.given_by().empty()) {
    edit.require_equal(group, group::Owner, writing.from.value)
        .require_equal(group, group::Generation, put.generation());
  } else {  // The resource must not have started in the meantime.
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
  version.restored = !put.given_by().empty();
  // Given files can push out the newest version, and a node then has the only copy of that version.
  if (version.restored) version.lineage = put.token();
  version.wall_time_ms = host_.wall_time_ms();
  version.files = put.files();
  version.paths = wanted_paths(put);
  add_version(tree, put.resource(), version, tree.get(key, resource::CheckpointKeep), &edit);
  const std::string given = put.given_by().empty() ? "" : fmt::format(", given by {}", put.given_by());
  host_.propose(edit.done(), fmt::format("store the files of resource '{}'{}", put.resource(), given),
                [this, token = put.token(), life = life_](const Status&) {
                  if (life == life_) forget(token);
                });
}

}  // namespace holdfast::core
