// What most have: by that one which differs is told.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

namespace holdfast::ops {

// Of two that are as frequent the larger one.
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

// Of none: zero.
template <typename T>
T median(std::vector<T> all) {
  std::sort(all.begin(), all.end());
  return all.empty() ? T{} : all[all.size() / 2];
}

}  // namespace holdfast::ops
