// The dependencies within a set of objects, by index.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace holdfast::core::failover {

struct DependencyGraph {
  DependencyGraph() = default;
  // `providers_of` gets an index into `names`. Providers that are not in `names` are ignored.
  DependencyGraph(const std::vector<std::string>& names,
                  const std::function<std::vector<std::string>(size_t)>& providers_of);

  // Returns one cycle as "a -> b -> a", or an empty string. `names` are those of the constructor.
  std::string cycle(const std::vector<std::string>& names) const;

  std::map<std::string, size_t> index;
  std::vector<std::vector<size_t>> providers;
  std::vector<std::vector<size_t>> dependents;
  // Lacks the objects that are in a cycle or depend on one.
  std::vector<size_t> providers_first;
};

}  // namespace holdfast::core::failover
