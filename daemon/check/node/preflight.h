// Foresight: asks the plug-ins of this node now and then what would keep it from taking the resources that it
// does not have (daemon/check/probes/preflight.h), and adds what the service itself knows.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "base/time/time.h"
#include "check/node/checkpoint_key.h"
#include "config/node_config.h"
#include "model/condition/evidence.h"
#include "model/database/tree.h"
#include "model/state/readiness.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"

namespace holdfast {

class NodePreflight {
 public:
  using ReadinessProblems = std::vector<core::ReadinessProblem>;
  // `config` must outlive this object. `hello`: as monitors get it.
  NodePreflight(asio::io_context& io, const NodeConfig& config, monitor::Hello hello);
  ~NodePreflight() { results_.close(); }

  // Returns `known` and the problems of the last check, sorted. Begins another check if one is due, or if
  // `fingerprint` has changed.
  ReadinessProblems with(ReadinessProblems known, const std::shared_ptr<const core::Tree>& tree,
                         uint64_t fingerprint, Instant now);
  // Returns those of `versions` that the last check covers. If one that needs evidence is missing, the next
  // call of with() begins a check.
  std::vector<core::GroupVersion> checked_among(std::vector<core::GroupVersion> versions);
  // True while a check runs, or its new results have not been returned twice.
  bool has_news() const { return looking_ || unsettled_samples_ > 0; }
  const ReadinessProblems& notes() const { return notes_; }  // of the last periodic check
  // What the service itself has noticed of this node; empty: it is over.
  void notice(const std::string& topic, const std::string& why);
  // Looks now, at what is wanted.
  using Done = std::function<void(Result<api::NodePreflight>)>;
  void look(std::shared_ptr<const core::Tree> tree, const api::ForesightRequest& wanted, const Done& done);
  // Returns the nodes whose fence device has contradicted its recorded test in look(), since the last call.
  std::vector<std::string> take_devices_to_test() { return std::exchange(devices_to_test_, {}); }

 private:
  // The answer of the plug-ins for one group, including the notes.
  struct GroupResult {
    std::set<std::string> resources;
    ReadinessProblems found;
  };
  // True if the last periodic check has the same result for the group.
  bool has_recorded(GroupResult result) const;
  // `beside`: looks at more, on the same thread.
  using Look = std::function<void(const core::Tree&, ReadinessProblems*)>;
  void ask_plugins(std::shared_ptr<const core::Tree> tree, const std::string& group, const Look& beside,
                   const std::function<void(Result<ReadinessProblems>)>& done);

  LoopQueue results_;
  const NodeConfig& config_;
  monitor::Hello hello_;
  ReadinessProblems found_, notes_;
  std::map<std::string, std::string> noticed_;
  Instant looked_at_, next_;
  uint64_t fingerprint_ = 0;  // of the cluster's structure and its failures, when it was looked at
  bool looking_ = false;
  int unsettled_samples_ = 0;
  std::set<uint32_t> checked_;  // the fingerprints of the groups in the last successful check
  std::set<uint32_t> wanted_;   // the fingerprints for the next check, if evidence is missing
  Instant evidence_pause_until_;
  std::vector<std::string> devices_to_test_;
  std::string trouble_;                    // that was logged
  CheckpointKeyCheck key_check_{config_};  // belongs to `lane_`
  WorkerThread lane_{"foresight"};
};

}  // namespace holdfast
