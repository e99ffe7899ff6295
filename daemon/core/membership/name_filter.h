// A set of names that fits into a heartbeat: the first names in full, and the rest in a Bloom filter.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "base/strings.h"

namespace holdfast::core {

struct NameFilter {
  static constexpr size_t listed_max = 32;
  static constexpr size_t filter_bytes = 512;

  std::vector<std::string> listed;
  std::string filter;  // empty, or filter_bytes long

  void add(const std::string& name) {
    if (may_contain(name)) return;
    if (listed.size() < listed_max) return listed.push_back(name);
    filter.resize(filter_bytes);
    for (const uint32_t bit : bits_of(name))
      filter[bit / 8] = static_cast<char>(filter[bit / 8] | 1 << bit % 8);
  }

  // Always true for a name that was added. With more than listed_max names, sometimes true for another name.
  bool may_contain(const std::string& name) const {
    if (is_in(name, listed)) return true;
    if (filter.size() != filter_bytes) return false;
    const auto bits = bits_of(name);
    return std::all_of(bits.begin(), bits.end(),
                       [&](uint32_t bit) { return (filter[bit / 8] >> bit % 8 & 1) != 0; });
  }

  static std::array<uint32_t, 3> bits_of(const std::string& name) {
    constexpr uint32_t bits = filter_bytes * 8;
    const uint32_t hash = crc32c(name.data(), name.size());
    return {hash % bits, (hash >> 10) % bits, (hash >> 20) % bits};
  }
};

}  // namespace holdfast::core
