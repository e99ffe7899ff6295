// The base of every generated history: it owns the world and the random numbers, and collects the outcome.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "simulation/world.h"

namespace holdfast::sim {

struct Outcome {
  std::string failure;  // Empty if all checks passed.
  std::string state;    // The state of the cluster at the failure.
  uint64_t digest = 0;  // of the whole trace
  uint64_t steps = 0, acknowledged = 0;
  double simulated_s = 0;
  std::vector<std::string> log;
};

class Driver {
 public:
  virtual ~Driver() = default;

  // Plays the history. Call it once.
  Outcome play();

 protected:
  // `name` is the prefix of the failures. `salt` separates the random numbers from those of the world.
  Driver(const WorldConfig& config, std::string name, uint64_t salt);

  virtual void play_events() = 0;

  bool is_sound() const { return world_.failure().empty(); }
  int below(uint64_t n) { return static_cast<int>(random_.below(n)); }
  int any_node() { return 1 + below(static_cast<uint64_t>(world_.nodes())); }
  // Skips an action that is impossible at the moment.
  void act_on(int node, const std::string& verb, const std::string& rest = "");
  void expect(bool condition, const std::string& otherwise);
  void await(const std::string& what, Duration limit, const std::function<bool()>& condition);

  World world_;
  Random random_;
  std::optional<api::Response> answer_;  // The latest answer to a request.

 private:
  const std::string name_;
};

// Returns a cluster of two to four nodes on one network.
WorldConfig small_cluster(uint64_t seed, bool keep_log);

// Returns a list such as "n1,n3".
template <typename Nodes>
std::string node_names(const Nodes& nodes) {
  std::string list;
  for (const int id : nodes) append_item(list, ",", "n" + std::to_string(id));
  return list;
}

}  // namespace holdfast::sim
