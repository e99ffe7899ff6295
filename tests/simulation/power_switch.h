// The fence agents and the power switch of a simulated cluster, and the invariants of node fencing.
#pragma once

#include <istream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/tests/random.h"
#include "model/fencing/fence_device.h"

namespace holdfast::sim {

class World;

class PowerSwitch {
 public:
  PowerSwitch(World& world, uint64_t seed) : world_(world), random_(seed ^ 0xfe9ceULL) {}

  // The verbs `power-switch`, `cannot-stop` and `can-stop` of scenarios/README.md.
  bool act(const std::string& verb, std::istream& words);
  // Lets every resource stop, and switches no more machines off.
  void heal();
  bool works() const { return mode_ == "works"; }
  void on_order(int node, const core::FenceOrder& order);
  // A program of a group with AwaitReset must not exist on two machines, even if one copy is frozen.
  void check_start(int node, const std::string& what);

 private:
  struct Agent {
    int node = 0, victim = 0;
    uint64_t incarnation = 0, order = 0;
    uint64_t joins = 0;  // of the victim
    bool is_test = false;
  };
  bool is_running(const Agent& agent) const;
  void count_failed_login();
  void check_order(const Agent& agent);
  void check_command(const Agent& agent);
  void send_off(const Agent& agent);
  void finish(const Agent& agent, core::Power power);
  Duration up_to(uint64_t ms) { return Duration::milliseconds(static_cast<int64_t>(1 + random_.below(ms))); }

  World& world_;
  Random random_;
  std::string mode_ = "works";
  std::map<std::pair<int, bool>, uint64_t> newest_order_;  // by node and `is_test`
  std::set<int> seen_on_;                                  // The switch has reported "on" for these machines.
  std::multimap<int, int> in_flight_;  // commands that the switch has accepted: sender and victim
  std::vector<Instant> failed_logins_;
  bool is_healed_ = false;
};

}  // namespace holdfast::sim
