#include "model/state/dependency_graph.h"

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

}  // namespace holdfast::core::failover
