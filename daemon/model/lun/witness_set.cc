#include "model/lun/witness_set.h"

#include <tuple>

namespace holdfast::core {

std::vector<disk::Witness> all_witnesses(const disk::WitnessSet& set) {
  std::vector<disk::Witness> all(set.current().begin(), set.current().end());
  for (const auto& witness : set.next())
    if (std::none_of(all.begin(), all.end(), [&](const auto& known) { return known.id() == witness.id(); }))
      all.push_back(witness);
  return all;
}

bool is_newer(const disk::Superblock& a, const disk::Superblock& b) {
  const auto order = [](const disk::Superblock& s) {
    return std::tuple(s.created_wall_ms(), s.ballot(), s.epoch(), s.orderly_shutdown());
  };
  return order(a) > order(b);
}

}  // namespace holdfast::core
