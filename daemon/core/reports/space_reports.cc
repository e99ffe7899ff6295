#include "core/reports/space_reports.h"

#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

constexpr Duration space_check_interval = Duration::seconds(2);
// A report is lost if its connection breaks.
constexpr Duration space_repeat_interval = Duration::seconds(60);

}  // namespace

void SpaceReports::on_time(const Tree& tree, Instant now) {
  if (now < next_check_) return;
  next_check_ = now + space_check_interval;
  if (membership_.phase() != Phase::member ||
      tree.get("cluster", cluster::FunctionalLevel) < level_of_measurements)
    return;
  wire::Peer message;
  *message.mutable_space_report() = own_report();
  const std::string bytes = message.space_report().SerializeAsString();
  const View& view = membership_.view();
  if (bytes == sent_ && (bytes.empty() || (sent_in_ == view.epoch && now < repeat_at_))) return;
  sent_ = bytes;
  sent_in_ = view.epoch;
  repeat_at_ = now + space_repeat_interval;
  send_(view.set() - NodeSet::of(self_), message);
}

void SpaceReports::fill(const Tree& tree, api::Status* status) const {
  const auto add = [&](NodeId node, const wire::SpaceReport& report) {
    for (const auto& measured : report.filesystems()) {
      if (!valid_component(measured.resource())) continue;
      const std::string group = tree.get(resource_path(measured.resource()), resource::Group);
      if (group.empty() || NodeId{tree.get(group_path(group), group::Owner)} != node) continue;
      api::ResourceStatus& resource = *status->add_resources();
      resource.set_name(measured.resource());
      api::Space& space = *resource.mutable_space();
      space.set_size_bytes(measured.size_bytes());
      space.set_free_bytes(measured.free_bytes());
      space.set_inodes(measured.inodes());
      space.set_free_inodes(measured.free_inodes());
    }
  };
  add(self_, own_report());
  for (const auto& [node, report] : received_) add(node, report);
}

wire::SpaceReport SpaceReports::own_report() const {
  wire::SpaceReport report;
  for (const auto& [name, space] : failover_.measured_space()) {
    auto& measured = *report.add_filesystems();
    measured.set_resource(name);
    measured.set_size_bytes(space.size_bytes);
    measured.set_free_bytes(space.free_bytes);
    measured.set_inodes(space.inodes);
    measured.set_free_inodes(space.free_inodes);
  }
  return report;
}

}  // namespace holdfast::core
