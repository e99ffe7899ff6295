#include "service/runtime/supervisor.h"
#include <algorithm>
#include "base/disk_identity.h"

namespace holdfast {
namespace {

constexpr Duration reset_slack = Duration::seconds(30);

}  // namespace

void Supervisor::start() {
  if (!stopping_) clean_up();
}

void Supervisor::clean_up() {
  // The other nodes take a new incarnation as proof that the resources of the previous incarnation have
  // stopped.
  busy_ = true;
  host_.clean_up([this](Result<FailedStopsByDirectory> left) { on_cleaned_up(std::move(left)); });
}

void Supervisor::on_cleaned_up(Result<FailedStopsByDirectory> left) {
  if (stopping_ && !(must_stop_adopted_ && host_.has_adoptable_monitors())) return host_.exit();
  if (!left) return on_start_failed(left.error());
  // No monitor runs, so nothing feeds the watchdog. If the reset does not come, the node is of more use as a
  // member that reports the problem.
  if (!reset_expected_by_.is_never() && !left->empty()) {
    if (host_.now() < reset_expected_by_)
      return retry(
          "Waiting for the watchdog to reset this node: a resource failed to stop here, and may already run "
          "on another node");
    host_.report_problem(
        fmt::format("The watchdog {} did not reset this node; rejoining the cluster without a watchdog",
                    config_.watchdog.device));
    config_.watchdog.device.clear();
  }
  if (const Status started = host_.start_incarnation(std::move(*left)); !started) {
    host_.destroy_incarnation();
    return on_start_failed(started.error());
  }
  has_started_ = true;
  if (stopping_) host_.ask_incarnation_to_stop(false);
}

void Supervisor::on_start_failed(const Error& error) {
  if (!stopping_) return retry(fmt::format("holdfastd cannot start, retrying: {}", error.text()));
  host_.report_problem(fmt::format(
      "Cannot stop the resources of this node: {}. They keep running until the node maintenance expires",
      error.text()));
  host_.exit();
}

void Supervisor::retry(const std::string& why) {
  start_after(Duration::seconds(std::min(++failures_, 10)), why);
}

void Supervisor::start_after(Duration pause, const std::string& why) {
  busy_ = false;
  if (!why.empty()) host_.report_problem(why);
  host_.after(pause, [this] { start(); });
}

void Supervisor::stop(bool is_restart) {
  stopping_ = true;
  if (!is_restart && !has_started_) must_stop_adopted_ = true;
  if (busy_) return host_.ask_incarnation_to_stop(is_restart);
  if (must_stop_adopted_) return clean_up();
  host_.exit();
}

void Supervisor::on_quorum_replaced(const std::string& device) {
  config_.quorum = quorum_on(config_, device);
  config_.quorum.witnesses.clear();
  host_.save_quorum(config_.quorum);
}

void Supervisor::on_witnesses_changed(std::vector<std::string> devices) {
  const std::string& first = config_.quorum.device;
  if (std::erase(devices, is_lun_url(first) ? "iscsi://" + std::string(without_login(first)) : first) == 0) {
    // The URL of an iSCSI LUN keeps the login.
    std::stable_partition(devices.begin(), devices.end(),
                          [](const auto& device) { return is_lun_url(device); });
    config_.quorum = quorum_on(config_, devices.front());
    devices.erase(devices.begin());
  }
  config_.quorum.witnesses = std::move(devices);
  host_.save_quorum(config_.quorum);
}

void Supervisor::on_networks_changed(const NodeConfig& changed) {
  config_.networks = changed.networks;
  config_.peers = changed.peers;
  host_.save_networks(config_);
}

void Supervisor::on_ended(const core::IncarnationEnded& end) {
  failures_ = 0;
  stood_still_ = end.stood_still;
  stopping_ = stopping_ || end.stop;
  reset_expected_by_ =
      end.reset ? host_.now() + Duration::seconds(config_.watchdog.timeout_s) + reset_slack : Instant();
  // The incarnation is still on the call stack.
  host_.after({}, [this] {
    host_.destroy_incarnation();
    if (stopping_) return host_.exit();
    start_after(Duration::milliseconds(500), "");
  });
}

}  // namespace holdfast
