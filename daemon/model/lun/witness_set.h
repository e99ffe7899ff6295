// The arithmetic of a witness set. See docs/internals/protocols/witnesses.md.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "proto/disk.pb.h"

namespace holdfast::core {

inline constexpr uint64_t level_of_witnesses = 5;
// The id of the device that held the quorum in format 1. Each node may have its own name for that device.
inline constexpr uint64_t first_witness_id = 1;

// Returns true if `counts` accepts a majority of the set, and during a change also of the next set. A lost
// witness never counts.
template <typename Predicate>
bool has_majority(const disk::WitnessSet& set, const Predicate& counts) {
  const auto decides = [&](const auto& witnesses) {
    const auto votes = [&](const disk::Witness& witness) { return !witness.lost() && counts(witness); };
    return 2 * std::count_if(witnesses.begin(), witnesses.end(), votes) > witnesses.size();
  };
  return decides(set.current()) && (set.next().empty() || decides(set.next()));
}

// Returns the witnesses of both sets, each once.
std::vector<disk::Witness> all_witnesses(const disk::WitnessSet& set);

// Orders the superblocks of different witnesses.
bool is_newer(const disk::Superblock& a, const disk::Superblock& b);

}  // namespace holdfast::core
