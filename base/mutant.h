// Mutants are deliberate protocol errors. Their switches exist only with -DHOLDFAST_MUTANTS=ON; in other
// builds mutant() is the constant false. tests/simulation/mutants.py checks that the simulation catches each
// mutant.
#pragma once

#include <cstdint>

namespace holdfast {

enum class Mutant : uint8_t {
  none,
#define HOLDFAST_MUTANT(name, what) name,
#include "base/mutants.inc"
#undef HOLDFAST_MUTANT
  last
};

#ifdef HOLDFAST_MUTANTS
inline Mutant active_mutant = Mutant::none;  // set once, before the simulation begins
inline bool mutant(Mutant which) {
  return which == active_mutant;
}
#else
constexpr bool mutant(Mutant) {
  return false;
}
#endif

}  // namespace holdfast
