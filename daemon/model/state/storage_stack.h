// Relations between storage resources that their direct dependencies do not state.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "model/state/facts.h"

namespace holdfast::core::failover {

// Returns the resources of `type` that `resource` depends on only through other resources.
std::vector<std::string> indirect_providers(const Tree& tree, const ResourceFacts& resource,
                                            std::string_view type);

// True for a file system that can start without a reserved disk. Its monitor unmounts it when the lease
// expires, and the next owner waits `terminate_max` longer.
bool is_unfenced_mount(const Tree& tree, const std::string& resource);

// How long `node` needs to suspend or stop its resources after its lease has expired.
Duration time_to_suspend(const Tree& tree, NodeId node);

// Makes each file system of a group need the nearest file system above its mount point for which `counts` is
// true. Adds no need that would close a cycle.
void order_nested_mounts(const Tree& tree, std::vector<ResourceFacts>& resources,
                         const std::function<bool(const ResourceFacts&)>& counts);

// True if an iscsi-target serves all of this physical disk, whose contents then belong to the initiators.
bool is_served_whole(const Tree& tree, const std::string& disk);

// Returns the md-mirror that has this physical disk as a half, or an empty string.
std::string mirror_of(const Tree& tree, const std::string& disk);

// True for a half that is not online, while its mirror runs or may still start on the other half. The state
// of such a half says nothing about the state of its group.
bool is_missing_half(const Tree& tree, const std::string& disk);

// Sets `other_half` for the halves of a group's mirrors, and shortens the time until a failed half is
// retried.
void pair_mirror_halves(std::vector<ResourceFacts>& resources);

// Returns the exports of a group with addresses on which none of these addresses depends.
std::vector<std::string> unordered_exports(const Tree& tree, const std::vector<std::string>& resources);

}  // namespace holdfast::core::failover
