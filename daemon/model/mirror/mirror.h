// The cluster's part of the rules for an md-mirror. See docs/internals/protocols/mirror.md.
#pragma once

#include <string>

#include "model/state/facts.h"

namespace holdfast::core::failover {

// True if every owner commits the record of a mirror before it assembles the array.
bool commits_mirror_records(const Tree& tree);

// True if the mirror has dependents, and all of them write through the device that it publishes.
bool dependents_use_mirror_gate(const Tree& tree, const std::string& mirror);

// Removes the current halves from the record. A single half stays, because no other disk may replace it.
void withdraw_guarantee(const Tree& tree, const std::string& mirror, Edit* edit);

// `resource online --survivor` stores the name of a half in SurvivorRequest, and the wall time in
// SurvivorRequestedAt. Returns that half, or an empty string if no request is valid.
std::string requested_survivor(const Tree& tree, const std::string& mirror, uint64_t wall_ms);
void end_survivor_request(const Tree& tree, const std::string& mirror, Edit* edit);

}  // namespace holdfast::core::failover
