// Starts one incarnation of the node after the other.
#pragma once
#include <functional>
#include <string>
#include "config/node_config.h"
#include "core/cluster/output.h"
#include "service/monitors/pool/monitor_host.h"

namespace holdfast {

// A process never resumes an incarnation. After the node leaves the cluster, it cleans up and starts a new
// one.
class Supervisor {
 public:
  // No method may block. after() never runs its task within the call.
  class Host {
   public:
    virtual ~Host() = default;
    virtual Instant now() = 0;
    virtual void after(Duration delay, std::function<void()> task) = 0;
    // Stops the resources of earlier incarnations, except those of monitors that wait to be adopted.
    virtual void clean_up(std::function<void(Result<FailedStopsByDirectory>)> done) = 0;
    // Valid during the callback of clean_up().
    virtual bool has_adoptable_monitors() = 0;
    virtual Status start_incarnation(FailedStopsByDirectory left) = 0;
    // Does nothing if no incarnation runs.
    virtual void ask_incarnation_to_stop(bool is_restart) = 0;
    virtual void destroy_incarnation() = 0;
    virtual void save_quorum(const NodeConfig::Quorum& quorum) = 0;
    virtual void save_networks(const NodeConfig& config) = 0;
    virtual void report_problem(const std::string& text) = 0;
    virtual void exit() = 0;
  };

  Supervisor(Host& host, NodeConfig config) : host_(host), config_(std::move(config)) {}
  void start();
  void start_after(Duration pause, const std::string& why);
  // Exits now, or after the cleanup or the incarnation that runs. Unless this is a restart, resources that an
  // earlier process left running in node maintenance are first adopted and stopped.
  void stop(bool is_restart);

  // For the NodeRuntime.
  const NodeConfig& config() const { return config_; }
  bool stood_still() const { return stood_still_; }  // see core::IncarnationEnded
  void on_quorum_replaced(const std::string& device);
  void on_witnesses_changed(std::vector<std::string> devices);
  // Takes the networks and peers of `changed`.
  void on_networks_changed(const NodeConfig& changed);
  void on_ended(const core::IncarnationEnded& end);

 private:
  void clean_up();
  void on_cleaned_up(Result<FailedStopsByDirectory> left);
  void on_start_failed(const Error& error);
  void retry(const std::string& why);

  Host& host_;
  NodeConfig config_;
  bool busy_ = false;  // a cleanup or an incarnation runs
  bool stopping_ = false, stood_still_ = false;
  bool has_started_ = false;  // Only the first incarnation of a process can find monitors to adopt.
  bool must_stop_adopted_ = false;
  int failures_ = 0;
  Instant reset_expected_by_;
};

}  // namespace holdfast
