#include "model/relations/dependency_graph.h"

#include <algorithm>

namespace holdfast::core::failover {

DependencyGraph::DependencyGraph(const std::vector<std::string>& names,
                                 const std::function<std::vector<std::string>(size_t)>& providers_of)
    : providers(names.size()), dependents(names.size()) {
  for (size_t i = 0; i < names.size(); ++i) index.emplace_hint(index.end(), names[i], i);
  std::vector<size_t> waiting(names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    for (const auto& name : providers_of(i)) {
      const auto provider = index.find(name);
      if (provider == index.end()) continue;
      providers[i].push_back(provider->second);
      dependents[provider->second].push_back(i);
    }
    waiting[i] = providers[i].size();
    if (waiting[i] == 0) providers_first.push_back(i);
  }
  for (size_t next = 0; next < providers_first.size(); ++next)
    for (const size_t dependent : dependents[providers_first[next]])
      if (--waiting[dependent] == 0) providers_first.push_back(dependent);
}

std::string DependencyGraph::cycle(const std::vector<std::string>& names) const {
  if (providers_first.size() == names.size()) return {};
  std::vector<bool> ordered(names.size());
  for (const size_t i : providers_first) ordered[i] = true;
  // Each object that could not be ordered has such a provider, so following them ends in a cycle.
  const auto next = [&](size_t i) {
    return *std::ranges::find_if(providers[i], [&](size_t provider) { return !ordered[provider]; });
  };
  auto start = static_cast<size_t>(std::find(ordered.begin(), ordered.end(), false) - ordered.begin());
  for (std::vector<bool> seen(names.size()); !seen[start]; start = next(start)) seen[start] = true;
  std::string cycle = names[start];
  for (size_t i = next(start); i != start; i = next(i)) cycle += " -> " + names[i];
  return cycle + " -> " + names[start];
}

}  // namespace holdfast::core::failover
