#include "ops/pacemaker/graph.h"

#include <algorithm>
#include <numeric>

namespace holdfast::pacemaker {

std::vector<size_t> providers_first(size_t vertices, const std::vector<Edge>& edges) {
  std::vector<std::vector<size_t>> dependents(vertices);
  std::vector<size_t> waits_for(vertices);
  for (const Edge& edge : edges) {
    dependents[edge.provider].push_back(edge.dependent);
    ++waits_for[edge.dependent];
  }
  std::vector<size_t> order;
  for (size_t i = 0; i < vertices; ++i)
    if (waits_for[i] == 0) order.push_back(i);
  for (size_t next = 0; next < order.size(); ++next)
    for (const size_t dependent : dependents[order[next]])
      if (--waits_for[dependent] == 0) order.push_back(dependent);
  return order;
}

std::vector<bool> edges_in_cycles(size_t vertices, const std::vector<Edge>& edges) {
  std::vector<Edge> reversed(edges.size());
  std::ranges::transform(edges, reversed.begin(), [](const Edge& edge) {
    return Edge{edge.provider, edge.dependent};
  });
  std::vector<bool> is_outside(vertices);
  for (const size_t i : providers_first(vertices, edges)) is_outside[i] = true;
  for (const size_t i : providers_first(vertices, reversed)) is_outside[i] = true;
  std::vector<bool> result(edges.size());
  for (size_t i = 0; i < edges.size(); ++i)
    result[i] = !is_outside[edges[i].dependent] && !is_outside[edges[i].provider];
  return result;
}

Partition::Partition(size_t size) : parents_(size) {
  std::iota(parents_.begin(), parents_.end(), 0);
}

size_t Partition::find(size_t index) {
  while (parents_[index] != index) index = parents_[index] = parents_[parents_[index]];
  return index;
}

void Partition::join(size_t a, size_t b) {
  a = find(a);
  b = find(b);
  parents_[std::max(a, b)] = std::min(a, b);
}

}  // namespace holdfast::pacemaker
