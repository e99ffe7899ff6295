// Finds the typical value among nodes, so that outliers can be reported.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

namespace holdfast::ops {

// A tie goes to the larger value.
template <typename T>
T most_frequent(const std::vector<T>& all) {
  std::map<T, size_t> count;
  for (const T& one : all) ++count[one];
  T best{};
  size_t times = 0;
  for (const auto& [one, of_it] : count)
    if (of_it >= times) best = one, times = of_it;
  return best;
}

// Returns zero for no values.
template <typename T>
T median(std::vector<T> all) {
  std::sort(all.begin(), all.end());
  return all.empty() ? T{} : all[all.size() / 2];
}

}  // namespace holdfast::ops
