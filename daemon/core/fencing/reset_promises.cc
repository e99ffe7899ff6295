#include "core/fencing/reset_promises.h"

#include "model/fencing/resets.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"

namespace holdfast::core {

void ResetPromises::on_watchdog_report(std::optional<monitor::WatchdogReport> report) {
  report_ = std::move(report);
  look_again();
  if (request_.is_required()) callbacks_.may_start_more();
}

uint64_t ResetPromises::confirmed_timeout_s() const {
  return request_.is_required() && report_ && report_->request() == request_.number() ? report_->timeout_s()
                                                                                      : 0;
}

bool ResetPromises::may_start(const std::string& group) const {
  const Tree::Key& key = host_.database().key(group_path(group));
  if (!key.get(group::AwaitReset)) return true;
  const auto promise = committed_.find(group);
  return promise != committed_.end() &&
         promise->second == Promise{key.get(group::Generation), confirmed_timeout_s()};
}

bool ResetPromises::needs_promise(const std::string& group) const {
  const Tree& tree = host_.database();
  const auto facts = failover::read_group(tree, group);
  if (!tree.get(group_path(group), group::AwaitReset) || facts.released()) return false;
  const auto resources = tree.resources_of(group);
  const bool is_wanted =
      !resources.empty() && (failover::wanted_online(tree, facts, resources) || !facts.repair.empty());
  const bool is_stopping = callbacks_.is_stopping() || tree.get(node_path(host_.self()), node::Stopping);
  return (is_wanted && !is_stopping) || callbacks_.is_active(group);
}

void ResetPromises::request_reset(bool is_required) {
  if (request_.number() != 0 && request_.is_required() == is_required) return;
  request_.set_number(request_.number() + 1);
  request_.set_is_required(is_required);
  callbacks_.request(request_);
}

void ResetPromises::on_time(const std::set<std::string>& groups, Instant now) {
  // A stopping node must withdraw its request even while no update can be committed.
  const bool is_due = take_due(now);
  if (!is_due && !(request_.is_required() && callbacks_.is_stopping())) return;
  const Tree& tree = host_.database();
  has_joined_ = has_joined_ || (host_.ready() && !host_.arriving().contains(host_.self()));
  if (!has_joined_ || tree.get("cluster", cluster::FunctionalLevel) < level_of_node_fencing) return;

  std::set<std::string> needed, obsolete;
  bool is_required = false;
  for (const auto& name : groups) {
    if (tree.get(group_path(name), group::Owner) != host_.self().value) continue;
    if (needs_promise(name)) {
      needed.insert(name);
    } else if (promised_timeout(tree, name).ns > 0) {
      obsolete.insert(name);
      is_required = is_required || callbacks_.is_active(name);
    }
  }
  std::erase_if(committed_, [&](const auto& promise) { return !needed.contains(promise.first); });
  if (has_watchdog_) request_reset(is_required || !needed.empty());
  if (is_due && host_.ready()) update_database(needed, obsolete, now);
}

void ResetPromises::add_timeout(Edit* edit) const {
  if (has_watchdog_ && !report_) return;
  const std::string own = node_path(host_.self());
  const uint64_t timeout_s = report_ ? report_->timeout_s() : 0;
  if (host_.database().get(own, node::WatchdogTimeout) != timeout_s)
    edit->require_key(own).set(own, node::WatchdogTimeout, timeout_s);
}

// ResetPromises counts the promises of a group, so that a late withdrawal cannot remove a newer promise.
void ResetPromises::update_database(const std::set<std::string>& needed,
                                    const std::set<std::string>& obsolete, Instant now) {
  const Tree& tree = host_.database();
  Edit edit;
  for (const auto& name : obsolete) {
    const std::string key = group_path(name);
    edit.require_equal(key, group::ResetPromises, tree.get(key, group::ResetPromises))
        .unset(key, group::ResetGeneration)
        .unset(key, group::ResetTimeout);
  }
  Promises made;
  for (const auto& name : needed) {
    const std::string key = group_path(name);
    const Promise promise{tree.get(key, group::Generation), confirmed_timeout_s()};
    const auto known = committed_.find(name);
    if (promise.timeout_s == 0 || (known != committed_.end() && known->second == promise)) continue;
    made[name] = promise;
    edit.require_equal(key, group::Owner, host_.self().value)
        .require_equal(key, group::Generation, promise.generation)
        .set(key, group::ResetPromises, tree.get(key, group::ResetPromises) + 1)
        .set(key, group::ResetGeneration, promise.generation)
        .set(key, group::ResetTimeout, promise.timeout_s);
  }
  add_timeout(&edit);
  if (edit.empty()) return;
  propose(edit, fmt::format("record the watchdog of node '{}'", node_name(tree, host_.self())), now,
          [this, made = std::move(made)] {
            for (const auto& [name, promise] : made) committed_[name] = promise;
            if (!made.empty()) callbacks_.may_start_more();
          });
}

}  // namespace holdfast::core
