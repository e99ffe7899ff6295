#include "resources/common/systemd/boot.h"

#include <algorithm>
#include <deque>
#include <map>

namespace holdfast::units {

Result<std::vector<std::string>> started_at_boot(const Unit& unit, Duration limit) {
  HOLDFAST_TRY(Unit boot, read_unit("default.target", limit));
  std::map<std::string, std::string> starts = {{unit.name, ""}};  // who is started by whom, towards the unit
  std::deque<Unit> open = {unit};
  while (!open.empty()) {
    Unit next = std::move(open.front());
    open.pop_front();
    if (next.name == boot.name) {
      std::vector<std::string> chain;
      for (std::string name = next.name; name != unit.name; name = starts[name]) chain.push_back(name);
      std::reverse(chain.begin(), chain.end());
      return chain;
    }
    for (const auto* others : {&next.started_by, &next.triggered_by})
      for (const auto& name : *others) {
        if (!starts.emplace(name, next.name).second) continue;
        HOLDFAST_TRY(Unit other, read_unit(name, limit));
        if (other.load == "loaded") open.push_back(std::move(other));
      }
  }
  return std::vector<std::string>{};
}

}  // namespace holdfast::units
