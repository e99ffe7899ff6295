#include "core/reports/live_reports.h"

#include <algorithm>
#include <utility>

#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

constexpr Duration live_report_interval = Duration::milliseconds(500);
// An ordinary regroup is over sooner, and should cost no reports.
constexpr Duration live_report_delay = Duration::milliseconds(500);
// The time in which the members notice a stall, or commit the states that have waited.
constexpr Duration live_report_slack = Duration::seconds(2);
// Keeps a report far below the size limit of a message.
constexpr size_t live_details_bytes_max = 256 * 1024;

}  // namespace

void LiveReports::on_time(bool takes_part, Instant now) {
  const bool stalled = takes_part && (membership_.phase() != Phase::member || !updates_.ready() ||
                                      !membership_.reaches_lun(membership_.view().owner));
  if (!stalled)
    stalled_since_ = {};
  else if (stalled_since_.is_never())
    stalled_since_ = now;
  if (stalled && now - stalled_since_ >= live_report_delay) reports_until_ = now + live_report_slack;
  if (!takes_part || now >= reports_until_ || now < next_report_) return;
  next_report_ = now + live_report_interval;
  wire::Peer message;
  *message.mutable_live_report() = own_report();
  follow_disks(self_, message.live_report());
  send_(membership_.view().set() - NodeSet::of(self_), message);
}

void LiveReports::on_report(NodeId from, Incarnation incarnation, wire::LiveReport report, Instant now) {
  follow_disks(from, report);
  received_[from] = {incarnation, now, std::make_shared<const wire::LiveReport>(std::move(report))};
}

// A report omits the resources whose state is in the database.
void LiveReports::follow_disks(NodeId node, const wire::LiveReport& report) {
  auto before = std::exchange(silent_disks_[node], {});
  const auto follow = [&](const std::string& disk, const char* value, bool was_silent) {
    const bool is_silent = std::string_view(value) == disk_event::silent;
    if (is_silent) silent_disks_[node].insert(disk);
    if (is_silent != was_silent && *value != 0) disk_event_(disk, value);
  };
  for (const auto& resource : report.resources())
    follow(resource.name(),
           disk_event::value_of(static_cast<ResourceState>(resource.state()), resource.published()),
           before.erase(resource.name()) != 0);
  const Tree& tree = updates_.tree();
  for (const auto& disk : before)
    follow(
        disk,
        disk_event::value_of(resource_state(tree, disk), tree.get(resource_path(disk), resource::Published)),
        true);
}

LiveView LiveReports::view(Instant now) const {
  LiveView view;
  if (now < reports_until_) view.reports[self_] = std::make_shared<const wire::LiveReport>(own_report());
  const Duration lifetime = live_report_slack + membership_.timing().heartbeat_timeout;
  for (const auto& [node, received] : received_)
    if (membership_.view().contains(node, received.incarnation) && now - received.at < lifetime)
      view.reports[node] = received.report;
  if (!stalled_since_.is_never() && now - stalled_since_ >= lifetime)
    for (const NodeId node : membership_.view().set())
      if (!view.reports.contains(node)) view.silent.add(node);
  return view;
}

wire::LiveReport LiveReports::own_report() const {
  const Tree& tree = updates_.tree();
  wire::LiveReport report;
  report.set_sequence(updates_.committed().value);
  size_t bytes = 0;
  failover_.visit_states([&](const std::string& name, ResourceState state, const std::string& message,
                             const std::vector<std::string>& published) {
    const Tree::Key& key = tree.key(resource_path(name));
    if (NodeId{tree.get(group_path(key.get(resource::Group)), group::Owner)} != self_) return;
    if (state == resource_state(tree, name) && (message.empty() || message == key.get(resource::Message)) &&
        (state != ResourceState::online || published == key.get(resource::Published)))
      return;
    auto* out = report.add_resources();
    out->set_name(name);
    out->set_state(static_cast<uint32_t>(state));
    if (bytes > live_details_bytes_max) return;
    out->set_message(message);
    out->mutable_published()->Add(published.begin(), published.end());
    bytes += out->ByteSizeLong();
  });
  return report;
}

}  // namespace holdfast::core
