// The steps of a mixed history, as text. README.md describes the language.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "simulation/world.h"

namespace holdfast::sim {

struct Script {
  uint64_t seed = 1;
  int nodes = 2;
  std::set<std::string> equipment;  // See world_of().
  std::vector<std::string> steps;
};

WorldConfig world_of(const Script& script);
std::string to_text(const Script& script);
Result<Script> parse_script(const std::string& text);

// The seed chooses a subset of all features, faults and commands, and mixes them. With `nodes` 0, it also
// chooses the size of the cluster.
Script random_script(uint64_t seed, int nodes);

}  // namespace holdfast::sim
