// Rules for the types md-mirror and luks.
#include "base/disk_identity.h"
#include "base/mirror_record.h"
#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "model/codes/released_text.h"
#include "model/lun/store.h"
#include "model/mirror/mirror.h"
#include "model/properties/fields.h"
#include "model/schema/configuration_rules.h"
#include "model/state/disks.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

bool covers_key(const std::vector<std::string>& checkpointed, const std::string& key_file) {
  return !key_file.empty() && std::ranges::any_of(checkpointed, [&](const std::string& path) {
    return at_or_below(plain_path(key_file), plain_path(path));
  });
}

}  // namespace

// Below level 5 the command replaces the record, because an owner may not know requests.
Status Planner::choose_survivor(const std::string& disk) {
  const std::string key = resource_path(object_);
  if (failover::mirror_of(tree_, valid_component(disk) ? disk : object_) != object_)
    return refuse(
        ErrorCode::invalid_argument,
        fmt::format("'{}' is not a half of an md-mirror named '{}'", disk, object_),
        fmt::format("Show the type and Dependencies with: holdfast resource show {}", shell_word(object_)));
  if (effective_resource_state(tree_, context_.members, object_) == ResourceState::online)
    return refuse(ErrorCode::busy, "the mirror is already online", "Omit --survivor");
  for (const auto name :
       Names{resource::State, resource::StateGeneration, resource::Chosen, resource::Dependencies})
    rely_on(key, name);
  const std::string identity = disk_of(tree_, disk);
  plan_.wait.survivor = identity;
  if (failover::commits_mirror_records(tree_))
    edit_.set(key, resource::SurvivorRequest, disk)
        .set(key, resource::SurvivorRequestedAt, context_.wall_time_ms);
  else
    put(key, resource::Chosen, MirrorRecord{.survivor = identity, .forced = identity}.text());
  return {};
}

// Refuses to take away the disks `removed` if the mirror runs, and would have no complete half left.
Status Planner::check_keeps_a_copy(const std::string& mirror, const std::vector<std::string>& removed) {
  const auto is_online = [&](const std::string& name) {
    return effective_resource_state(tree_, context_.members, name) == ResourceState::online;
  };
  if (mirror.empty() || command_.force() || !is_online(mirror) || !wanted_online(tree_, mirror)) return {};
  const Tree::Key& key = tree_.key(resource_path(mirror));
  const std::string only_copy = only_copy_of(key.get(resource::Published));
  std::string lost;
  for (const auto& half : failover::providers_named(key.get(resource::Dependencies))) {
    const Tree::Key& disk = tree_.key(resource_path(half));
    rely_on(resource_path(half), resource::PersistentState);
    if (!is_online(half) || (!only_copy.empty() && half != only_copy)) continue;
    if (is_in(half, removed))
      lost = half;
    else if (wanted_online(tree_, half) &&
             !is_in(physical_disk::Device.name, disk.get(resource::PendingChanges)) &&
             published_value(disk.get(resource::Published), published_name::unreachable).empty())
      return {};
  }
  if (lost.empty()) return {};
  const std::string problem = fmt::format("disk '{}' is the only complete half of mirror '{}'", lost, mirror);
  if (context_.stored) {  // A restore or an undo cannot be forced.
    add_remark("Warning: " + problem + ", so the mirror will stop");
    return {};
  }
  return refuse(ErrorCode::busy, problem,
                fmt::format("Wait for the other half with: holdfast resource wait {}. Or stop the group: "
                            "holdfast group offline {}",
                            shell_word(mirror), shell_word(key.get(resource::Group))));
}

// A pending Device would take the half away at its next start, when it may be the only complete half.
Status Planner::check_new_device_of_half(const std::string& mirror) {
  if (effective_resource_state(tree_, context_.members, object_) != ResourceState::online) return {};
  const std::string running =
      published_value(tree_.get(resource_path(object_), resource::Published), "Identity");
  if (same_disk(edited(parameters_path(object_)).get(physical_disk::Device), running)) return {};
  RETURN_IF_ERROR(check_keeps_a_copy(mirror, {object_}));
  if (command_.force() || context_.whole_configuration ||
      effective_resource_state(tree_, context_.members, mirror) != ResourceState::online)
    return {};
  return refuse(ErrorCode::busy, fmt::format("mirror '{}' runs on the disk", mirror),
                "Stop the disk first: holdfast resource offline " + shell_word(object_));
}

// Checks the resource as it will be after the command.
Status Planner::check_storage(const std::string& type) {
  const Tree::Key own = edited(resource_path(object_));
  if (type == md_mirror::type_name && given(resource::Dependencies) && !lookup_.in_batch())
    if (const Status valid = check_mirror_halves(tree_, own.get(resource::Dependencies)); !valid)
      return refuse(valid.error());
  if (type == md_mirror::type_name && given(resource::Dependencies)) {
    auto removed = failover::providers_named(tree_.get(resource_path(object_), resource::Dependencies));
    const auto kept = failover::providers_named(own.get(resource::Dependencies));
    std::erase_if(removed, [&](const std::string& half) { return is_in(half, kept); });
    if (!removed.empty()) RETURN_IF_ERROR(check_keeps_a_copy(object_, removed));
  }
  if (type == physical_disk::type_name && tree_.exists(resource_path(object_)) &&
      edited(parameters_path(object_)).get(physical_disk::Device) !=
          tree_.get(parameters_path(object_), physical_disk::Device)) {
    if (const std::string mirror = failover::mirror_of(tree_, object_); !mirror.empty()) {
      RETURN_IF_ERROR(check_new_device_of_half(mirror));
      failover::withdraw_guarantee(tree_, mirror, &edit_);
      failover::end_survivor_request(tree_, mirror, &edit_);
    }
  }
  const bool sets_key = type == luks::type_name && given(luks::KeyFile);
  if (!sets_key && !given(resource::CheckpointFiles)) return {};
  const auto own_paths = own.get(resource::CheckpointFiles);
  const std::string own_key =
      type == luks::type_name ? edited(parameters_path(object_)).get(luks::KeyFile) : "";
  if (sets_key && !own_key.empty() && !own_key.starts_with('/'))
    return refuse(ErrorCode::invalid_argument,
                  "KeyFile must be the absolute path of a file, and not the key");
  if (lookup_.in_batch()) return {};
  std::string exposed = covers_key(own_paths, own_key) ? own_key : "";
  tree_.visit_children("resources", [&](std::string_view name, const Tree::Key& other) {
    if (name == object_) return;
    if (sets_key && covers_key(other.get(resource::CheckpointFiles), own_key)) exposed = own_key;
    if (other.get(resource::Type) != luks::type_name) return;
    if (const auto file = tree_.get(parameters_path(name), luks::KeyFile); covers_key(own_paths, file))
      exposed = file;
  });
  if (exposed.empty()) return {};
  return refuse(exposed_key_error(exposed));
}

}  // namespace holdfast::core
