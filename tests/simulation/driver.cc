#include "simulation/driver.h"

#include <utility>

namespace holdfast::sim {

Driver::Driver(const WorldConfig& config, std::string name, uint64_t salt)
    : world_(config), random_(config.seed ^ salt), name_(std::move(name)) {}

Outcome Driver::play() {
  const Instant begun = world_.time().now();
  world_.on_answer = [this](uint64_t, const api::Response& response) { answer_ = response; };
  play_events();
  // The callbacks refer to the subclass, which is destroyed before the world.
  world_.on_answer = nullptr;
  world_.on_trace = nullptr;
  world_.on_activity = nullptr;

  Outcome outcome;
  outcome.failure = world_.failure();
  if (!is_sound()) outcome.state = world_.describe();
  outcome.digest = world_.digest();
  outcome.steps = world_.time().steps();
  outcome.acknowledged = world_.acknowledged();
  outcome.simulated_s = static_cast<double>((world_.time().now() - begun).ms()) / 1000;
  outcome.log = world_.log();
  return outcome;
}

void Driver::act_on(int node, const std::string& verb, const std::string& rest) {
  (void)world_.act(fmt::format("{} {}{}{}", verb, node, rest.empty() ? "" : " ", rest));
}

void Driver::expect(bool condition, const std::string& otherwise) {
  if (!condition) world_.fail(name_ + ": " + otherwise);
}

void Driver::await(const std::string& what, Duration limit, const std::function<bool()>& condition) {
  expect(world_.run_until(condition, limit), what + " takes too long");
}

WorldConfig small_cluster(uint64_t seed, bool keep_log) {
  WorldConfig config;
  config.seed = seed;
  config.nodes = seed % 8 == 0 ? 4 : 2 + static_cast<int>(seed % 2);
  config.networks = 1;
  config.keep_log = keep_log;
  return config;
}

}  // namespace holdfast::sim
