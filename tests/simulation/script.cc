#include "simulation/script.h"

#include <sstream>

#include "base/strings.h"
#include "simulation/plan.h"

namespace holdfast::sim {

WorldConfig world_of(const Script& script) {
  const auto has = [&](const char* name) { return script.equipment.contains(name); };
  Plan plan;
  plan.world.seed = script.seed;
  plan.world.nodes = script.nodes;
  plan.world.networks = 1;
  plan.world.disks = 2;
  if (has("random-hardware")) plan = random_plan(script.seed, script.nodes);
  if (has("nvme")) use_nvme(&plan);
  WorldConfig& world = plan.world;
  // Clients never use the only cluster network, so that a dead link removes no member.
  if (has("clients")) world.client_network = world.networks == 2 && script.seed % 2 == 0 ? 0 : world.networks;
  if (has("watchdogs")) world.watchdogs = world.nodes;
  world.administrator = has("administrator");
  world.has_witnesses = has("witnesses");
  world.conformance.on = has("model");
  return world;
}

std::string to_text(const Script& script) {
  std::string text = fmt::format("world {} {}", script.seed, script.nodes);
  for (const auto& name : script.equipment) text += " " + name;
  return text + "\n" + join(script.steps, "\n") + "\n";
}

Result<Script> parse_script(const std::string& text) {
  Script script;
  for (const std::string& line : split(text, '\n'))
    if (const std::string step = trim(line); !step.empty() && !step.starts_with('#'))
      script.steps.push_back(step);
  std::istringstream words(script.steps.empty() ? "" : script.steps.front());
  std::string word;
  if (!(words >> word >> script.seed >> script.nodes) || word != "world" || script.nodes < 2 ||
      script.nodes > 64)
    return fail(ErrorCode::invalid_argument,
                "Cannot read the script: its first step is not 'world SEED NODES'");
  constexpr std::string_view known[] = {"random-hardware", "nvme",          "clients",
                                        "watchdogs",       "administrator", "model",
                                        "witnesses",       "preflight",     "holds"};
  while (words >> word) {
    if (!is_in(word, known))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot read the script: a world has no '{}'", word));
    script.equipment.insert(word);
  }
  script.steps.erase(script.steps.begin());
  return script;
}

}  // namespace holdfast::sim
