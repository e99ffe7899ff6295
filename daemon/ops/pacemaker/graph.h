// Graph algorithms over indexes, in linear time.
#pragma once

#include <cstddef>
#include <vector>

namespace holdfast::pacemaker {

struct Edge {
  size_t dependent = 0, provider = 0;
};

// Returns the vertices with each provider before its dependents. Omits those in or behind a cycle.
std::vector<size_t> providers_first(size_t vertices, const std::vector<Edge>& edges);
// Returns for each edge whether it is part of a cycle, or of a path from one cycle to another.
std::vector<bool> edges_in_cycles(size_t vertices, const std::vector<Edge>& edges);

// Disjoint sets. The representative of a set is its lowest index.
class Partition {
 public:
  explicit Partition(size_t size);

  size_t find(size_t index);
  void join(size_t a, size_t b);

 private:
  std::vector<size_t> parents_;
};

}  // namespace holdfast::pacemaker
