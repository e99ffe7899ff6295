// Generates valid configurations for the nodes n1 to n3. They share a few names, addresses and disks, so two
// of them differ by renames, swaps, moved resources and changed types.
#pragma once

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "model/configuration/configuration.h"

namespace holdfast::core::testing_cluster {

class RandomConfiguration {
 public:
  static constexpr int disk_count = 3;  // naa.6001 and so on

  explicit RandomConfiguration(uint64_t seed) : random_(seed) {}

  // All groups are offline.
  Configuration next() {
    out_ = {};
    common_node_ = pick({"n1", "n2", "n3"});
    add_groups();
    add_disks();
    auto addresses = shuffled({"10.0.9.1", "10.0.9.2", "10.0.9.3", "10.0.9.4"});
    for (const auto& name : shuffled({"ip1", "ip2", "app1", "app2", "app3", chance(20) ? "App4" : "app4"})) {
      if (chance(20)) continue;
      if (name.starts_with("ip") != chance(10) && !addresses.empty()) {
        add_resource(name, "ip-address", pick(failover_groups_))["Address"] = text_value(addresses.back());
        addresses.pop_back();
      } else {
        add_program(name, pick(groups_));
      }
    }
    // An empty group never comes online, so its dependents would wait for it.
    for (const auto& group : groups_)
      if (std::ranges::none_of(out_.resources,
                               [&](const auto& other) { return other.second.at("Group").text() == group; }))
        add_program("only-" + group, group);
    if (chance(30)) out_.cluster["Description"] = text_value(pick({"blue", "green"}));
    if (chance(30)) out_.types["generic-program"]["PendingTimeout"] = number_value(60'000 + random_() % 2);
    return out_;
  }

 private:
  using Names = std::vector<std::string>;

  bool chance(uint64_t percent) { return random_() % 100 < percent; }
  std::string pick(const Names& names) { return names[random_() % names.size()]; }
  Names shuffled(Names names) {
    for (size_t i = names.size(); i > 1; --i) std::swap(names[i - 1], names[random_() % i]);
    return names;
  }

  // A relation names only earlier groups, so there is no cycle.
  void add_groups() {
    Names names = shuffled({"a", "b", "c", chance(20) ? "D" : "d"});
    names.resize(1 + random_() % names.size());
    groups_.clear();
    failover_groups_.clear();
    for (const auto& name : names) {
      Settings& group = out_.groups[name];
      group["PersistentState"] = number_value(0);
      if (!groups_.empty() && chance(30)) group["Dependencies"] = list_value({pick(failover_groups_)});
      groups_.push_back(name);
      if (!failover_groups_.empty() && chance(20)) {
        group["Parallel"] = number_value(1);
        continue;
      }
      if (!failover_groups_.empty() && chance(20)) group["Requires"] = list_value({pick(failover_groups_)});
      if (!failover_groups_.empty() && chance(20))
        group["SameNodeAs"] = text_value(failover_groups_.front());
      else if (chance(40))
        group["PreferredOwners"] = list_value({pick({"n1", "n2", "n3"})});
      failover_groups_.push_back(name);
    }
  }

  void add_disks() {
    const Names devices = shuffled({"naa.6001", "naa.6002", "naa.6003"});
    const Names mounts = shuffled({"fs1", "fs2", "fs3"});
    for (size_t i = 0; i < devices.size(); ++i) {
      if (chance(25)) continue;
      const std::string name = "disk" + std::to_string(i + 1);
      const std::string group = pick(failover_groups_);
      Settings& disk = add_resource(name, "physical-disk", group);
      disk["Device"] = text_value(devices[i]);
      disk.erase("Dependencies");
      if (chance(30)) continue;
      Settings& mount = add_resource(mounts[i], "filesystem", group);
      mount["MountPoint"] = text_value("/srv/" + std::to_string(i));
      mount["Dependencies"] = list_value({name});
    }
  }

  void add_program(const std::string& name, const std::string& group) {
    Settings& program = add_resource(name, "generic-program", group);
    program["CommandLine"] = text_value("/bin/" + name);
    if (!out_.groups[group].contains("Parallel") && chance(40))
      program["CheckpointFiles"] = list_value({"/etc/" + name + pick({"", ".d"})});
  }

  Settings& add_resource(const std::string& name, const std::string& type, const std::string& group) {
    Settings resource{{"Group", text_value(group)}, {"Type", text_value(type)}};
    Names providers;
    for (const auto& [other, settings] : out_.resources)
      if (settings.at("Group").text() == group && chance(30)) providers.push_back(other);
    if (providers.size() == 2 && chance(30)) providers = {providers[0] + "|" + providers[1]};
    if (!providers.empty()) resource["Dependencies"] = list_value(providers);
    Names owners{common_node_};
    if (const std::string second = pick({"n1", "n2", "n3"}); second != common_node_) owners.push_back(second);
    if (chance(30)) resource["PossibleOwners"] = list_value(owners);
    if (chance(20)) resource["RestartThreshold"] = number_value(1 + random_() % 5);
    return out_.resources[name] = std::move(resource);
  }

  std::mt19937_64 random_;
  Configuration out_;
  std::string common_node_;  // a possible owner of every resource
  Names groups_;
  Names failover_groups_;
};

}  // namespace holdfast::core::testing_cluster
