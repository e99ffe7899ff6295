// Serves reads and subscriptions outside the core's thread. It has a copy of the committed database and the
// recent events, and makes no system calls.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/cluster/output.h"
#include "model/database/access.h"
#include "proto/api.pb.h"

namespace holdfast::core {

class ReadModel {
 public:
  struct Ports {
    std::function<void(uint64_t client, const api::Response&)> tell;
    std::function<void(const api::Event&)> record;  // Receives every event, with its number.
  };
  ReadModel(std::string node, Ports ports) : node_(std::move(node)), ports_(std::move(ports)) {}

  void replace(Tree tree);
  // Returns what the update has changed.
  std::vector<ChangeNotice> apply(const Output::ReplicaWrite& write);
  void publish(api::Event event);
  void subscribe(Output::Subscription subscription);
  void unsubscribe(uint64_t client) { subscriptions_.erase(client); }

  // An immutable copy that later updates do not affect.
  struct Snapshot {
    std::shared_ptr<const Tree> tree;
    std::shared_ptr<const std::deque<api::Event>> events;  // the newest 1000
  };
  Snapshot snapshot() const { return {tree_, events_}; }
  const Tree& tree() const { return *tree_; }

 private:
  void tell_changes(const std::vector<ChangeNotice>& notices, const Output::ReplicaWrite& write);
  void publish_remote_states(const std::vector<ChangeNotice>& notices, const Output::ReplicaWrite& write);
  void publish_group_and_disk_events(const std::vector<ChangeNotice>& notices,
                                     const Output::ReplicaWrite& write);
  bool is_repeated(const api::Event& event);

  std::string node_;
  Ports ports_;
  // Shared with the snapshots, and copied on write.
  std::shared_ptr<Tree> tree_ = std::make_shared<Tree>();
  std::shared_ptr<std::deque<api::Event>> events_ = std::make_shared<std::deque<api::Event>>();
  std::map<uint64_t, Output::Subscription> subscriptions_;  // by client
  std::set<std::string> silent_disks_;
  uint64_t next_ = 1;
};

}  // namespace holdfast::core
