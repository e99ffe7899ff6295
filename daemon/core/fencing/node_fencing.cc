#include "core/fencing/node_fencing.h"

#include "model/properties/fields.h"

namespace holdfast::core {

void NodeFencing::on_view(NodeSet members) {
  waits_.on_view(members);
  power_.on_view(members);
}

void NodeFencing::track(const std::string& group) {
  const Tree::Key& key = host_.database().key(group_path(group));
  if (key.get(group::AwaitReset) || key.get(group::ResetGeneration) != 0)
    groups_.insert(group);
  else
    groups_.erase(group);
}

void NodeFencing::look_again() {
  promises_.look_again();
  waits_.look_again();
  trust_.look_again();
  power_.look_again();
}

void NodeFencing::on_ready() {
  groups_.clear();
  for (const auto& group : host_.database().children("groups")) track(group);
  look_again();
}

void NodeFencing::on_committed(const std::vector<ChangeNotice>& notices) {
  if (notices.empty()) return on_ready();  // The changes are unknown.
  for (const auto& notice : notices) {
    if (is_application_key(notice.key)) continue;
    look_again();
    if (notice.key == "cluster" && is_in(notice.name, Names{cluster::FenceAgents, cluster::FenceOptions,
                                                            cluster::FenceSecrets, cluster::FenceTimeout}))
      power_.on_settings_changed();
    if ((notice.name.empty() || notice.name == group::AwaitReset || notice.name == group::ResetGeneration) &&
        parent_path(notice.key) == "groups")
      track(base_name(notice.key));
  }
}

void NodeFencing::on_agent_finished(const FenceAgentFinished& result, Instant now) {
  if (result.is_test) return trust_.on_agent_finished(result, now);
  power_.on_agent_finished(result, now);
}

void NodeFencing::on_time(Instant now) {
  if (host_.has_lease()) {
    promises_.on_time(groups_, now);
    waits_.on_time(groups_, now);
    trust_.on_time(now);
  }
  power_.on_time(now);
}

// A heartbeat renews the lease, and causes a step.
Instant NodeFencing::next_deadline() const {
  if (!host_.has_lease()) return Instant::infinite();
  return std::min(
      {promises_.next_deadline(), waits_.next_deadline(), trust_.next_deadline(), power_.next_deadline()});
}

}  // namespace holdfast::core
