// An administrator who changes the real groups of a history while faults happen.
#pragma once

#include "model/configuration/configuration.h"
#include "simulation/plan.h"

namespace holdfast::sim {

// Adds steps of the form "admin SEED" to the plan, and gives its programs checkpointed files.
void add_administrator(Plan* plan);

class Administrator {
 public:
  explicit Administrator(World& world) : world_(world) {}

  // Does one thing that follows from the seed. Some actions let time pass.
  void act(uint64_t seed);
  // Ends what would rightly keep a group offline: maintenance and pending changes.
  void clean_up();

  // The following need a member, and send their request to it.
  const core::Tree& tree() const { return world_.service(node()).core()->tree(); }
  disk::Checkpoint backup() const { return world_.service(node()).core()->updates().snapshot(); }
  void command(const std::string& words);
  void apply(const core::Configuration& wanted, uint32_t confirm_s = 0);
  void import(const core::Tree& exported);

  void power_off_all();
  void start(int id);

 private:
  int node() const;
  void change_resource(Random& random);
  void change_by_apply(Random& random);
  void go_back(Random& random);
  void disaster(Random& random);

  World& world_;
  int preferred_node_ = 1;
  std::vector<disk::Checkpoint> backups_;
};

}  // namespace holdfast::sim
